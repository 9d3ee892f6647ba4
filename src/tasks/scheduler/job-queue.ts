import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import type { Job } from "./job.ts";
import { Lane, type Unpack } from "./lane.ts";
import { type OwnedCall, PackedCalls } from "./packed-calls.ts";

/** Once a client has this many jobs queued, its further calls are stored compactly in `PackedCalls`. */
const PACK_THRESHOLD = 1024;

/** Jobs waiting for a worker. FIFO among a client's jobs with the same requirements; round-robin across clients. */
export class JobQueue {
  /** Jobs that need one worker and nothing else, by client. */
  readonly #plain = new Map<number, Lane>();
  /** Jobs with `cpus`, `resources` or a bundle, by client and requirements. */
  readonly #special = new Map<string, Lane>();
  readonly #packed: PackedCalls;
  readonly #unpack: Unpack;
  #plainCount = 0;

  /** `unpack` creates the job for a packed call. */
  constructor(store: Store, unpack: (call: OwnedCall) => Job) {
    this.#packed = new PackedCalls(store);
    this.#unpack = row => {
      const call = this.#packed.take(row);
      return call && unpack(call);
    };
  }

  /** The number of queued jobs that need one worker and nothing else. */
  get plainCount(): number {
    return this.#plainCount;
  }

  /** The number of calls queued in compact form, for which no `Job` object exists yet. */
  get packedCount(): number {
    return this.#packed.count;
  }

  add(job: Job): void {
    this.#laneOf(job).listFor(job).add(job);
    if (isPlain(job)) this.#plainCount++;
  }

  /** Queues a top-level call in compact form if its client has a long backlog. Returns false if it was not queued. */
  addPacked(call: TaskCall, owner: number): boolean {
    const list = this.#plain.get(owner)?.others;
    if (list === undefined || list.length < PACK_THRESHOLD) return false;
    const row = this.#packed.add(call, owner);
    if (row === undefined) return false;
    list.add(row);
    this.#plainCount++;
    return true;
  }

  /** Removes and returns the packed call with this result, if any. */
  takePacked(result: ObjectRef): OwnedCall | undefined {
    const found = this.#packed.takeBy(result);
    if (found !== undefined) this.#plainCount--;
    return found;
  }

  hasPacked(result: ObjectRef): boolean {
    return this.#packed.has(result);
  }

  unpackAll(): void {
    if (this.#packed.count > 0) for (const lane of this.#plain.values()) lane.others.unpackAll();
  }

  /** Queues a job ahead of its client's other jobs. */
  addFirst(job: Job): void {
    this.#laneOf(job).listFor(job).addFirst(job);
    if (isPlain(job)) this.#plainCount++;
  }

  remove(job: Job): void {
    this.#laneOf(job).listFor(job).remove(job);
    if (isPlain(job)) this.#plainCount--;
  }

  /** Dequeues up to `count` jobs, round-robin across clients. */
  take(count: number): Job[] {
    const jobs: Job[] = [];
    while (jobs.length < count && this.#plain.size > 0) {
      for (const [owner, lane] of this.#plain) {
        const job = lane.first;
        if (job === undefined) {
          this.#plain.delete(owner);
          continue;
        }
        lane.removeFirst();
        jobs.push(job);
        if (jobs.length < count) continue;
        // Move this client to the back, so the next `take` starts with another one.
        this.#plain.delete(owner);
        this.#plain.set(owner, lane);
        break;
      }
    }
    this.#plainCount -= jobs.length;
    return jobs;
  }

  /** Dequeues the first job that may free store space. */
  takeConsumer(): Job | undefined {
    const consumes = (job: Job | number) =>
      typeof job === "number" ? this.#packed.consumes(job) : job.call.consumes === true;
    for (const lane of this.#plain.values()) {
      const job = lane.takeFirst(consumes);
      if (job === undefined) continue;
      this.#plainCount--;
      return job;
    }
    return undefined;
  }

  /** Passes the jobs that need `cpus`, `resources` or a bundle to `start`. A refusal skips the rest of that queue. */
  offerSpecial(start: (job: Job) => boolean): void {
    for (const [key, lane] of this.#special) {
      for (let job = lane.first; job !== undefined && start(job); job = lane.first) lane.removeFirst();
      if (lane.first === undefined) this.#special.delete(key);
    }
  }

  #laneOf(job: Job): Lane {
    if (isPlain(job)) return this.#laneIn(this.#plain, job.owner);
    const { file, options } = job.call;
    return this.#laneIn(this.#special, JSON.stringify([job.owner, options.cpus, options.resources, file]));
  }

  #laneIn<K>(lanes: Map<K, Lane>, key: K): Lane {
    return lanes.get(key) ?? lanes.getOrInsert(key, new Lane(this.#unpack));
  }
}

/** Whether a job needs just one worker, and any worker will do. */
export function isPlain({ call: { options, file } }: Job): boolean {
  return options.cpus === undefined && options.resources === undefined && file === undefined;
}
