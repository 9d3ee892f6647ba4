import { partitionPoint } from "../../base/arrays/binary-search.ts";
import { getOrInsert } from "../../runtime/values/maps.ts";
import type { Job } from "./job.ts";

/** A doubly linked list of jobs, with the preferred ones first. A job is in at most one list. */
class JobList {
  first: Job | undefined;
  last: Job | undefined;
  #lastPreferred: Job | undefined;

  /** `isFirst` puts the job ahead of the others, whether they are preferred or not. */
  add(job: Job, isFirst: boolean): void {
    this.insert(job, isFirst ? undefined : job.isPreferred ? this.#lastPreferred : this.last);
  }

  insert(job: Job, previous: Job | undefined): void {
    job.previous = previous;
    job.next = previous === undefined ? this.first : previous.next;
    if (job.isPreferred && job.previous === this.#lastPreferred) this.#lastPreferred = job;
    if (job.previous === undefined) this.first = job;
    else job.previous.next = job;
    if (job.next === undefined) this.last = job;
    else job.next.previous = job;
  }

  remove(job: Job): void {
    const { previous, next } = job;
    if (job === this.#lastPreferred) this.#lastPreferred = previous;
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.last = previous;
    else next.previous = previous;
    job.previous = undefined;
    job.next = undefined;
  }
}

/**
 * One client's jobs with the same priority and requirements, in order. Subtasks go first: starting more top-level jobs
 * would only add more tasks that wait for their subtasks.
 */
export class ClientQueue {
  readonly #nested = new JobList();
  readonly #topLevel = new JobList();
  size = 0;

  get first(): Job | undefined {
    return this.#nested.first ?? this.#topLevel.first;
  }

  listFor(job: Job): JobList {
    return job.parent === undefined ? this.#topLevel : this.#nested;
  }

  *[Symbol.iterator](): Generator<Job> {
    for (const list of [this.#nested, this.#topLevel]) for (let job = list.first; job; job = job.next) yield job;
  }
}

/** The jobs with one priority. None of its queues is empty. */
export class Level {
  readonly priority: number;
  /** Jobs that need one slot and nothing else, by client. */
  readonly plain = new Map<number, ClientQueue>();
  /** The other jobs, by client and requirements. */
  readonly special = new Map<string, ClientQueue>();
  plainCount = 0;

  constructor(priority: number) {
    this.priority = priority;
  }

  /** Moves a client behind the others. */
  rotate(owner: number): void {
    const queue = this.plain.get(owner);
    if (queue === undefined || this.plain.size === 1) return;
    this.plain.delete(owner);
    this.plain.set(owner, queue);
  }
}

/** Jobs by priority, then by client and requirements. Adding and removing take constant time within a priority. */
export class JobQueue {
  /** In descending order of priority. Only the level of the default priority can be empty. */
  readonly levels = [new Level(0)];
  readonly #isPlain: (job: Job) => boolean;
  /** All counts include packed jobs, which the iterators skip. */
  size = 0;
  plainCount = 0;

  constructor(isPlain: (job: Job) => boolean) {
    this.#isPlain = isPlain;
  }

  /** `place` is the job to insert after, or true for the front of the queue, or false for the back. */
  add(job: Job, place: Job | boolean): void {
    const at = this.#indexOf(job.priority);
    if (this.levels[at]?.priority !== job.priority) this.levels.splice(at, 0, new Level(job.priority));
    const level = this.levels[at]!;
    const isPlain = this.#isPlain(job);
    const queue = isPlain ? queueIn(level.plain, job.owner) : queueIn(level.special, keyOf(job));
    if (typeof place === "boolean") queue.listFor(job).add(job, place);
    else queue.listFor(job).insert(job, place);
    this.#count(level, queue, isPlain, 1);
  }

  remove(job: Job): void {
    const at = this.#indexOf(job.priority);
    const level = this.levels[at]!;
    const isPlain = this.#isPlain(job);
    const queue = (isPlain ? level.plain.get(job.owner) : level.special.get(keyOf(job)))!;
    queue.listFor(job).remove(job);
    this.#count(level, queue, isPlain, -1);
    if (queue.size > 0) return;
    if (isPlain) level.plain.delete(job.owner);
    else level.special.delete(keyOf(job));
    if (level.priority !== 0 && level.plain.size + level.special.size === 0) this.levels.splice(at, 1);
  }

  /** The job that a new plain `job` would follow, if its client has at least `count` plain jobs at that priority. */
  lastOf(job: Job, count: number): Job | undefined {
    const level = this.levels[this.#indexOf(job.priority)];
    const queue = level?.priority === job.priority ? level.plain.get(job.owner) : undefined;
    return queue !== undefined && queue.size >= count ? queue.listFor(job).last : undefined;
  }

  /** Counts jobs that have entered or left the pack of a plain job. */
  countPacked({ priority, owner }: Job, change: number): void {
    const level = this.levels[this.#indexOf(priority)]!;
    this.#count(level, level.plain.get(owner)!, true, change);
  }

  /** The plain jobs by priority. The queue must not change during the iteration. */
  *plainJobs(): Generator<Job> {
    for (const { plain } of this.levels) for (const queue of plain.values()) yield* queue;
  }

  /** All jobs by priority. The queue must not change during the iteration. */
  *jobs(): Generator<Job> {
    for (const { special, plain } of this.levels)
      for (const queues of [special, plain]) for (const queue of queues.values()) yield* queue;
  }

  /** The next job of each client, priority and set of requirements. */
  heads(): Job[] {
    return this.levels.flatMap(({ special, plain }) => [...special.values(), ...plain.values()].map(one => one.first!));
  }

  #count(level: Level, queue: ClientQueue, isPlain: boolean, change: number): void {
    this.size += change;
    queue.size += change;
    if (!isPlain) return;
    this.plainCount += change;
    level.plainCount += change;
  }

  // The index of the first level whose priority is not higher.
  #indexOf(priority: number): number {
    return partitionPoint(this.levels.length, i => this.levels[i]!.priority <= priority);
  }
}

function queueIn<K>(queues: Map<K, ClientQueue>, key: K): ClientQueue {
  return queues.get(key) ?? getOrInsert(queues, key, new ClientQueue());
}

function keyOf({ owner, cpus, call: { options, file } }: Job): string {
  if (options.resources === undefined && file === undefined) return `${owner} ${cpus}`;
  return JSON.stringify([owner, cpus, options.resources, file]);
}
