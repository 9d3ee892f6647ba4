import { partitionPoint } from "../../base/arrays/binary-search.ts";
import type { Job } from "./job.ts";

/** Preferred jobs get ranks above this one, and jobs that go first get lower ones. The others rank by their numbers. */
const FRONT_RANK = -(2 ** 52);

/** A doubly linked list of jobs, sorted by rank. A job is in at most one list. */
class JobList {
  first: Job | undefined;
  last: Job | undefined;
  /** The job that was added last, if it is still here. Jobs that become ready together mostly belong together. */
  #latest: Job | undefined;
  #frontCount = 0;

  /** `isFirst` puts the job ahead of the others, whether they are preferred or not. */
  add(job: Job, isFirst: boolean): void {
    if (isFirst) job.rank = FRONT_RANK - ++this.#frontCount;
    else job.rank = job.isPreferred ? FRONT_RANK + ++this.#frontCount : job.number;
    job.previous = this.#lastBelow(job.rank);
    job.next = job.previous === undefined ? this.first : job.previous.next;
    if (job.previous === undefined) this.first = job;
    else job.previous.next = job;
    if (job.next === undefined) this.last = job;
    else job.next.previous = job;
    this.#latest = job;
  }

  #lastBelow(rank: number): Job | undefined {
    const { first, last } = this;
    if (last === undefined || last.rank < rank) return last;
    const nearer = (a: Job, b: Job) => (Math.abs(a.rank - rank) <= Math.abs(b.rank - rank) ? a : b);
    let job: Job | undefined = nearer(nearer(first!, last), this.#latest ?? last);
    while (job.rank < rank) job = job.next!;
    while (job !== undefined && job.rank > rank) job = job.previous;
    return job;
  }

  remove(job: Job): void {
    const { previous, next } = job;
    if (job === this.#latest) this.#latest = undefined;
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.last = previous;
    else next.previous = previous;
    job.previous = undefined;
    job.next = undefined;
  }
}

/**
 * One client's jobs with the same priority and requirements, oldest first, however late they became ready. Subtasks go
 * first: starting more top-level jobs would only add more tasks that wait for their subtasks.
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

/** Jobs by priority, then by client and requirements. */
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

  add(job: Job, isFirst: boolean): void {
    const at = this.#indexOf(job.priority);
    if (this.levels[at]?.priority !== job.priority) this.levels.splice(at, 0, new Level(job.priority));
    const level = this.levels[at]!;
    const isPlain = this.#isPlain(job);
    const queue = isPlain ? queueIn(level.plain, job.owner) : queueIn(level.special, keyOf(job));
    queue.listFor(job).add(job, isFirst);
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
  return queues.get(key) ?? queues.getOrInsert(key, new ClientQueue());
}

function keyOf({ owner, cpus, call: { options, file } }: Job): string {
  if (options.resources === undefined && file === undefined) return `${owner} ${cpus}`;
  return JSON.stringify([owner, cpus, options.resources, file]);
}
