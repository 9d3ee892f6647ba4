import { now } from "../../base/clock.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { Event } from "../core/events.ts";
import { type Input, isOnWorker, type Job, NO_INPUTS } from "../core/job.ts";
import { bytesHere, isPending, pendingRefs } from "../protocol/arguments.ts";
import { wordsOf } from "../protocol/ref-words.ts";

/** The part of the store that the inputs of admitted jobs may take. Their results need the rest. */
const INPUT_SHARE = 1 / 2;

export interface InputsHost {
  readonly emit: (event: Event) => void;
  /** The unfinished job that produces a result, if any. */
  readonly producerOf: (result: ObjectRef) => Job | undefined;
  readonly onFetchError: (job: Job, error: unknown) => void;
}

/** Waits for the `needs` of jobs, measures them, and fetches those that are on other nodes. */
export class Inputs {
  readonly #store: Store;
  readonly #host: InputsHost;
  readonly #spills: boolean;
  readonly #waits = new Map<Job, { readonly since: number; controller: AbortController | undefined }>();
  /** For each queued job, the jobs that wait for its results. */
  readonly #dependents = new Map<Job, Job[]>();

  constructor(store: Store, host: InputsHost) {
    this.#store = store;
    this.#host = host;
    this.#spills = store.stats().spillFolders > 0;
  }

  /** The number of jobs that have been waiting for less than `ms`. */
  countWithin(ms: number): number {
    const from = now() - ms;
    return this.#waits.values().reduce((count, { since }) => count + Number(since > from), 0);
  }

  /** Reports "resolved" once all arguments exist, here or on another node. */
  resolve(job: Job): void {
    if (job.state !== "waiting") return;
    const remote = this.#remoteSizes(job);
    const pending = pendingRefs(this.#store, job.call.needs ?? []).filter(ref => !remote.has(ref));
    // The store polls each of its waits, so a large graph of queued jobs waits here instead.
    const producer = pending.map(this.#host.producerOf).find(other => other !== undefined && !isOnWorker(other.state));
    if (pending.length === 0) {
      this.#report(job);
    } else if (producer === undefined) {
      void this.#wait(job, pending, () => job.state === "waiting" && this.#report(job));
    } else {
      this.#waits.getOrInsert(job, { since: now(), controller: undefined });
      this.#dependents.getOrInsert(producer, []).push(job);
    }
  }

  /** Reports "fetched" once all arguments are on this node. */
  fetch(job: Job): void {
    if (job.state !== "fetching") return;
    void this.#wait(job, pendingRefs(this.#store, job.call.needs!), () => this.#host.emit({ type: "fetched", job }));
  }

  /** Call it when a job is sent to a worker or has ended. */
  onLeftQueue(job: Job): void {
    if (this.#waits.size + this.#dependents.size === 0) return;
    this.#waits.get(job)?.controller?.abort();
    this.#waits.delete(job);
    const dependents = this.#dependents.get(job) ?? [];
    this.#dependents.delete(job);
    for (const dependent of dependents) this.resolve(dependent);
  }

  async #wait(job: Job, refs: readonly ObjectRef[], then: () => void): Promise<void> {
    const controller = new AbortController();
    this.#waits.set(job, { since: this.#waits.get(job)?.since ?? now(), controller });
    try {
      await this.#store.wait(refs, { signal: controller.signal });
    } catch (error) {
      // The job goes on, and its worker reports why an argument cannot be read.
      if (!controller.signal.aborted) this.#host.onFetchError(job, error);
    }
    if (controller.signal.aborted) return;
    this.#waits.delete(job);
    then();
  }

  // The arguments that are complete on another node, with their sizes.
  #remoteSizes({ call: { needs = [], sizes = [] } }: Job): Map<ObjectRef, number> {
    return new Map(needs.flatMap((ref, i) => (sizes[i] && isPending(this.#store, ref) ? [[ref, sizes[i]]] : [])));
  }

  #report(job: Job): void {
    this.#waits.delete(job);
    this.#host.emit({ type: "resolved", job, ...this.#measure(job) });
  }

  // Arguments count only if some must be fetched, or the store has spilled objects. Otherwise all are in memory.
  #measure(job: Job): { inputs: readonly Input[]; byteLimit: number } {
    const remote = this.#remoteSizes(job);
    const unlimited = { inputs: NO_INPUTS, byteLimit: Number.POSITIVE_INFINITY };
    if (remote.size === 0 && !this.#spills) return unlimited;
    try {
      const { capacity, spilled } = this.#store.stats();
      if (remote.size === 0 && spilled === 0) return unlimited;
      const inputs = new Map<string, Input>();
      for (const ref of job.call.needs!) {
        const key = wordsOf(ref).slice(1).join();
        inputs.set(key, { key, bytes: remote.get(ref) ?? bytesHere(this.#store, ref), isRemote: remote.has(ref) });
      }
      return { inputs: [...inputs.values()], byteLimit: capacity * INPUT_SHARE };
    } catch {
      return unlimited; // The store has been destroyed.
    }
  }
}
