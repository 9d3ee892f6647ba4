import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import type { Job } from "./job.ts";
import { Lane, type Unpack } from "./lane.ts";
import { type OwnedCall, PackedCalls } from "./packed-calls.ts";

/** Behind so many jobs, a call waits as numbers. */
const PACKED_FROM = 1024;

/** The jobs that wait for a worker. Each client's jobs with the same needs keep their order, and clients take turns. */
export class JobQueue {
  /** Jobs that take one worker and nothing else. */
  readonly #plain = new Map<number, Lane>();
  /** All others. */
  readonly #special = new Map<string, Lane>();
  readonly #packed: PackedCalls;
  readonly #unpack: Unpack;
  #plainCount = 0;

  /** `unpack` makes the job of a call that has waited as numbers. */
  constructor(store: Store, unpack: (call: OwnedCall) => Job) {
    this.#packed = new PackedCalls(store);
    this.#unpack = row => {
      const call = this.#packed.take(row);
      return call && unpack(call);
    };
  }

  /** The jobs that `take` can give. */
  get plainCount(): number {
    return this.#plainCount;
  }

  /** The calls that wait as numbers, and are no jobs yet. */
  get packedCount(): number {
    return this.#packed.count;
  }

  add(job: Job): void {
    this.#laneOf(job).listFor(job).add(job);
    if (isPlain(job)) this.#plainCount++;
  }

  /** Takes a call that no task has made, if it can wait as numbers behind others of its client. Otherwise it must become a job now. */
  addPacked(call: TaskCall, owner: number): boolean {
    const list = this.#plain.get(owner)?.others;
    if (list === undefined || list.length < PACKED_FROM) return false;
    const row = this.#packed.add(call, owner);
    if (row === undefined) return false;
    list.add(row);
    this.#plainCount++;
    return true;
  }

  /** Takes the call with this result, if it waits as numbers. */
  takePacked(result: ObjectRef): OwnedCall | undefined {
    const found = this.#packed.takeBy(result);
    if (found !== undefined) this.#plainCount--;
    return found;
  }

  hasPacked(result: ObjectRef): boolean {
    return this.#packed.has(result);
  }

  /** Makes jobs of all calls. */
  unpackAll(): void {
    if (this.#packed.count > 0) for (const lane of this.#plain.values()) lane.others.unpackAll();
  }

  /** Puts a job in front of the others of its client. */
  addFirst(job: Job): void {
    this.#laneOf(job).listFor(job).addFirst(job);
    if (isPlain(job)) this.#plainCount++;
  }

  /** Removes a job that waits. */
  remove(job: Job): void {
    this.#laneOf(job).listFor(job).remove(job);
    if (isPlain(job)) this.#plainCount--;
  }

  /** Takes up to `count` jobs, one of each client in turn. */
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
        // The next call begins with the next client.
        this.#plain.delete(owner);
        this.#plain.set(owner, lane);
        break;
      }
    }
    this.#plainCount -= jobs.length;
    return jobs;
  }

  /** Takes the first job that may make space in the store. */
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

  /** Offers the first job of each list with special needs until `start` refuses it. */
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
    let lane = lanes.get(key);
    if (lane === undefined) {
      lane = new Lane(this.#unpack);
      lanes.set(key, lane);
    }
    return lane;
  }
}

/** Whether a job takes any one worker, and nothing else. */
export function isPlain({ call: { options, file } }: Job): boolean {
  return options.cpus === undefined && options.resources === undefined && file === undefined;
}
