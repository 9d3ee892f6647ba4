import { attempt } from "../../base/attempt.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { attachmentOf, type GatedStore, gateOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { bytesHere, errorIn, isPending, isStored, outcomeOf, pendingRefs } from "../protocol/arguments.ts";
import { wordsOf } from "../protocol/messages.ts";
import { type Input, isOnWorker, type Job, NO_INPUTS } from "../state-machine/job.ts";
import type { SchedulerView } from "./executor.ts";

/** The part of the store that the inputs of admitted jobs may take. Their results need the rest. */
const INPUT_SHARE = 1 / 2;

/** A wait in the store is checked for failures whenever this part of its objects has arrived, so its cost stays linear. */
const CHECK_SHARE = 1 / 16;

const UNLIMITED = { inputs: NO_INPUTS, byteLimit: Number.POSITIVE_INFINITY };

type OnArrival = (ready: ObjectRef[], pending: ObjectRef[]) => void;

/** A job's wait for its arguments. */
interface Wait {
  readonly job: Job;
  /** The results of jobs that may still be pending. The last is awaited first, because it is likely to arrive last. */
  readonly missing: ObjectRef[];
  /** The job that is to store the last of them. */
  producer: Job | undefined;
  /** Set while the job waits in the store. */
  controller: AbortController | undefined;
}

/** Waits for the `needs` of jobs, measures them, and fetches those that are on other nodes. */
export class Inputs {
  readonly #store: GatedStore;
  readonly #host: SchedulerView;
  readonly #waits = new Map<Job, Wait>();
  /** The waits for each job's results. Some may be over. */
  readonly #dependents = new Map<Job, Set<Wait>>();
  /** The `needs` that were complete on another node, and have been lost there. */
  readonly #lost = new WeakSet<ObjectRef>();

  constructor(store: GatedStore, host: SchedulerView) {
    this.#store = store;
    this.#host = host;
  }

  /** Reports "resolved" once all arguments exist, here or on another node. */
  resolve(job: Job): void {
    if (job.state !== "waiting") return;
    const { needs = [], sizes = [] } = job.call;
    // An argument with a known size is complete on another node.
    const missing = needs.filter((ref, i) => !sizes[i] || this.#lost.has(ref));
    this.#waitFor(this.#beginWait(job), missing);
    if (this.#waits.has(job)) this.#failEarly(job);
  }

  /** Blocks until `deadline` for a job's arguments. `dispatch` assigns each of their producers once it is resolved. */
  resolveBlocking(store: Store, target: Job | undefined, deadline: number, dispatch: () => void): void {
    const jobs = new Set(target?.state === "waiting" ? [target] : []);
    for (const { call } of jobs)
      for (const producer of (call.needs ?? []).map(ref => this.#host.producerOf(ref)))
        if (producer?.state === "waiting") jobs.add(producer);
    for (const job of [...jobs].sort((a, b) => a.number - b.number)) {
      for (const ref of pendingRefs(store, job.call.needs ?? [])) outcomeOf(store, ref, Math.max(1, deadline - now()));
      this.#report(job, UNLIMITED);
      dispatch();
    }
  }

  /** Reports "fetched" once all arguments are on this node. */
  fetch(job: Job): void {
    if (job.state !== "fetching") return;
    const refs = pendingRefs(this.#store, job.call.needs!);
    void this.#waitInStore(this.#beginWait(job), refs, () => this.#host.emit({ type: "fetched", job }));
  }

  /** Makes a job wait again if any of its arguments has been lost. */
  checkForLosses(job: Job, isLost: (ref: ObjectRef) => boolean): void {
    const lost = job.call.needs!.filter(isLost);
    if (lost.length === 0) return;
    for (const ref of lost) this.#lost.add(ref);
    this.#endWait(job);
    this.#host.emit({ type: "inputLost", job });
  }

  onSent(job: Job): void {
    if (endsWithResults(job)) return;
    for (const wait of this.#dependents.get(job) ?? []) if (wait.producer === job) this.#advance(wait);
  }

  onEnd(job: Job): void {
    this.#endWait(job);
    const waits = this.#dependents.get(job);
    this.#dependents.delete(job);
    for (const wait of waits ?? []) {
      if (job.state !== "done" && this.#waits.get(wait.job) === wait) this.#failEarly(wait.job);
      if (wait.producer === job) this.#advance(wait);
    }
  }

  // A job with a failed argument goes on without the others, and fails with the same error.
  #failEarly(job: Job, refs?: readonly ObjectRef[]): void {
    const { needs = [] } = job.call;
    if (needs.length < 2 || job.state !== "waiting") return;
    const hasFailure = (store: Store) => (refs ?? needs).some(ref => isStored(store, ref) && errorIn(store, ref));
    if (!attempt(() => gateOf(this.#store).tryNow(hasFailure))) return;
    // Otherwise it would queue behind the producers of its other arguments.
    job.isPreferred = true;
    this.#report(job, UNLIMITED);
  }

  #beginWait(job: Job): Wait {
    const wait = { job, missing: [], producer: undefined, controller: undefined };
    this.#endWait(job);
    this.#waits.set(job, wait);
    return wait;
  }

  #endWait(job: Job): void {
    this.#waits.get(job)?.controller?.abort();
    this.#waits.delete(job);
  }

  // What no job here produces comes first, such as an actor's result or a deferred call's. Only the store tells of its failure.
  #waitFor(wait: Wait, refs: readonly ObjectRef[]): void {
    wait.producer = undefined;
    const others: ObjectRef[] = [];
    for (const ref of refs) {
      const producer = this.#host.producerOf(ref);
      if (producer !== undefined) this.#dependents.getOrInsert(producer, new Set()).add(wait);
      if (producer !== undefined) wait.missing.push(ref);
      else if (isPending(this.#store, ref)) others.push(ref);
    }
    if (others.length === 0) return void this.#advance(wait);
    wait.job.queuedAt = undefined;
    const then: OnArrival = (ready, pending) => {
      if (pending.length + wait.missing.length > 0) this.#failEarly(wait.job, ready);
      if (this.#waits.get(wait.job) === wait) this.#waitFor(wait, pending);
    };
    void this.#waitInStore(wait, others, then, Math.ceil(others.length * CHECK_SHARE));
  }

  // A wait in the store costs more than a task, so a job waits for the report of its producer wherever that is as prompt.
  #advance(wait: Wait): void {
    const { job, missing } = wait;
    if (this.#waits.get(job) !== wait || job.state !== "waiting") return;
    wait.controller?.abort();
    while (missing.length > 0 && !isPending(this.#store, missing.at(-1)!)) missing.pop();
    if (missing.length === 0) return void this.#report(job);
    job.queuedAt = undefined;
    // A producer may have ended with its result on another node, or have been replaced by a job that recomputes it.
    const isKnown = (ref: ObjectRef) => this.#dependents.get(this.#host.producerOf(ref)!)?.has(wait);
    const unknown = missing.splice(missing.findLastIndex(isKnown) + 1);
    if (unknown.length > 0) return void this.#waitFor(wait, unknown);
    const producer = this.#host.producerOf(missing.at(-1)!)!;
    wait.producer = producer;
    producer.isAwaited ||= !isOnWorker(producer.state);
    if (!isOnWorker(producer.state) || (producer.isAwaited && endsWithResults(producer))) return;
    void this.#waitInStore(wait, missing.slice(-1), () => missing.pop() && this.#advance(wait));
  }

  async #waitInStore(wait: Wait, refs: readonly ObjectRef[], then: OnArrival, count = refs.length): Promise<void> {
    wait.controller = new AbortController();
    const { signal } = wait.controller;
    const arrived = await this.#store.wait(refs, { signal, count }).catch(error => {
      // The job goes on, and its worker reports why an argument cannot be read.
      if (!signal.aborted) this.#host.queue?.onFetchError(wait.job, error);
    });
    if (signal.aborted) return;
    wait.controller = undefined;
    then(arrived?.ready ?? [], arrived?.pending ?? []);
  }

  // The job goes on unmeasured if the store's lock is stuck, or the store has been destroyed.
  #report(job: Job, measured = attempt(() => gateOf(this.#store).tryNow(store => this.#measure(store, job)))): void {
    this.#endWait(job);
    job.queuedAt ??= now();
    const producer = job.call.needs?.length ? this.#host.producerOf(job.call.needs.at(-1)!) : undefined;
    if (producer !== undefined && isStored(this.#store, producer.call.results[0]!)) job.predecessor = producer.number;
    this.#host.emit({ type: "resolved", job, ...(measured ?? UNLIMITED) });
  }

  // Arguments count unless all of them stay in memory. Copies of remote objects do not: a full store drops them first.
  #measure(store: Store, { call: { needs = [], sizes = [] } }: Job): { inputs: readonly Input[]; byteLimit: number } {
    const hasRemote = this.#host.state.config.isNode && needs.some(ref => !refsOf(store).originOf(ref)?.isHere);
    if (!hasRemote && !attachmentOf(store).segment.spills) return UNLIMITED;
    const { capacity, spilled } = store.stats();
    if (!hasRemote && spilled === 0) return UNLIMITED;
    const inputs = new Map<string, Input>();
    for (const [i, ref] of needs.entries()) {
      const key = wordsOf(ref).slice(1).join();
      inputs.set(key, { key, bytes: bytesHere(store, ref) || (sizes[i] ?? 0), isRemote: isPending(store, ref) });
    }
    return { inputs: [...inputs.values()], byteLimit: capacity * INPUT_SHARE };
  }
}

/** A job with several results may store some, and then wait for the space that their consumers free. */
function endsWithResults({ call }: Job): boolean {
  return call.results.length === 1;
}
