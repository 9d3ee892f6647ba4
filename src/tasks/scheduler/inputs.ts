import { attempt } from "../../base/attempt.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { getOrInsert } from "../../runtime/values/maps.ts";
import { attachmentOf, type GatedStore, gateOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { bytesHere, isPending, pendingRefs } from "../protocol/arguments.ts";
import { wordsOfArgument } from "../protocol/messages.ts";
import { type Input, isOnWorker, type Job, NO_INPUTS } from "../state-machine/job.ts";
import type { SchedulerView } from "./executor.ts";

/** The part of the store that the inputs of admitted jobs may take. Their results need the rest. */
const INPUT_SHARE = 1 / 2;

export const UNLIMITED = { inputs: NO_INPUTS, byteLimit: Number.POSITIVE_INFINITY };

/** Waits for the `needs` of jobs, measures them, and fetches those that are on other nodes. */
export class Inputs {
  readonly #store: GatedStore;
  readonly #host: SchedulerView;
  readonly #onFetchError: (job: Job, error: unknown) => void;
  readonly #waits = new Map<Job, AbortController>();
  /** For each queued job, the jobs that wait for its results. */
  readonly #dependents = new Map<Job, Job[]>();
  /** The `needs` that were complete on another node, and have been lost there. */
  readonly #lost = new WeakSet<ObjectRef>();

  constructor(store: GatedStore, host: SchedulerView, onFetchError: (job: Job, error: unknown) => void) {
    this.#store = store;
    this.#onFetchError = onFetchError;
    this.#host = host;
  }

  /** Reports "resolved" once all arguments exist, here or on another node. */
  resolve(job: Job): void {
    if (job.state !== "waiting") return;
    const { needs = [], sizes = [] } = job.call;
    // An argument with a known size is complete on another node.
    const pending = needs.filter((ref, i) => (!sizes[i] || this.#lost.has(ref)) && isPending(this.#store, ref));
    // The store polls each of its waits, so a large graph of queued jobs waits here instead.
    const producer = pending
      .map(ref => this.#host.producerOf(ref))
      .find(other => other !== undefined && !isOnWorker(other.state));
    if (pending.length > 0) job.queuedAt = undefined;
    if (pending.length === 0) {
      this.#report(job);
    } else if (producer === undefined) {
      void this.#wait(job, pending, () => job.state === "waiting" && this.#report(job));
    } else {
      getOrInsert(this.#dependents, producer, []).push(job);
    }
  }

  /** Reports "fetched" once all arguments are on this node. */
  fetch(job: Job): void {
    if (job.state !== "fetching") return;
    void this.#wait(job, pendingRefs(this.#store, job.call.needs!), () => this.#host.emit({ type: "fetched", job }));
  }

  /** Makes a job wait again if any of its arguments has been lost. */
  checkForLosses(job: Job, isLost: (ref: ObjectRef) => boolean): void {
    const lost = job.call.needs!.filter(isLost);
    if (lost.length === 0) return;
    for (const ref of lost) this.#lost.add(ref);
    this.#waits.get(job)?.abort();
    this.#host.emit({ type: "inputLost", job });
  }

  /** Call it when a job is sent to a worker or has ended. */
  onLeftQueue(job: Job): void {
    if (this.#waits.size + this.#dependents.size === 0) return;
    this.#waits.get(job)?.abort();
    this.#waits.delete(job);
    const dependents = this.#dependents.get(job) ?? [];
    this.#dependents.delete(job);
    for (const dependent of dependents) this.resolve(dependent);
  }

  async #wait(job: Job, refs: readonly ObjectRef[], then: () => void): Promise<void> {
    const controller = new AbortController();
    this.#waits.set(job, controller);
    try {
      await this.#store.wait(refs, { signal: controller.signal });
    } catch (error) {
      // The job goes on, and its worker reports why an argument cannot be read.
      if (!controller.signal.aborted) this.#onFetchError(job, error);
    }
    if (controller.signal.aborted) return;
    this.#waits.delete(job);
    then();
  }

  #report(job: Job): void {
    this.#waits.delete(job);
    job.queuedAt ??= now();
    // The job goes on unmeasured if the store's lock is stuck, or the store has been destroyed.
    const measured = attempt(() => gateOf(this.#store).tryNow(store => this.#measure(store, job))) ?? UNLIMITED;
    this.#host.emit({ type: "resolved", job, ...measured });
  }

  // Arguments count unless all of them stay in memory. Copies of remote objects do not: a full store drops them first.
  #measure(store: Store, { call: { needs = [], sizes = [] } }: Job): { inputs: readonly Input[]; byteLimit: number } {
    const hasRemote = this.#host.state.config.isNode && needs.some(ref => !refsOf(store).originOf(ref)?.isHere);
    if (!hasRemote && !attachmentOf(store).segment.spills) return UNLIMITED;
    const { capacity, spilled } = store.stats();
    if (!hasRemote && spilled === 0) return UNLIMITED;
    const inputs = new Map<string, Input>();
    for (const [i, ref] of needs.entries()) {
      const key = wordsOfArgument(ref).slice(1).join();
      inputs.set(key, { key, bytes: bytesHere(store, ref) || (sizes[i] ?? 0), isRemote: isPending(store, ref) });
    }
    return { inputs: [...inputs.values()], byteLimit: capacity * INPUT_SHARE };
  }
}
