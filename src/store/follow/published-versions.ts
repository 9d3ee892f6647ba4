import { backoffDelay } from "../../base/async/backoff.ts";
import { warn } from "../../base/warnings.ts";
import { isGone } from "../../native/failure.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { startTimeout } from "../../runtime/time/clock.ts";
import type { ClusterNames, LocalReader } from "../cluster-client/cluster-names.ts";
import { NAME_RETRY_BACKOFF_MS } from "../timeouts.ts";
import type { WaitOptions } from "../wait/wait-options.ts";
import { Waker } from "../wait/wait-queue.ts";
import type { Versions } from "./name-versions.ts";

/** Consecutive failures, about 10 seconds' worth, after which the application is warned that its value may be stale. */
const FAILURES_BEFORE_WARNING = 14;

/** The methods of the local Store that fetch a version. */
export interface VersionFetcher extends LocalReader {
  contains(ref: ObjectRef): boolean;
  wait(refs: readonly ObjectRef[], options: WaitOptions): Promise<unknown>;
}

interface FollowContext {
  readonly names: ClusterNames;
  readonly store: VersionFetcher;
  /** @throws if the store cannot be used. */
  readonly check: () => void;
  /** Makes the reader call `next` again. */
  readonly wake: (waker: Waker) => void;
  /** Whether to fetch the next version before the reader asks for it. */
  readonly prefetches: boolean;
}

/** Tracks the successive objects published under a cluster-wide name, and fetches each before returning it. */
export class PublishedVersions implements Versions {
  readonly waker = new Waker();
  readonly #name: string;
  readonly #context: FollowContext;
  /** The name's ref string at the last lookup: null if it was unbound, undefined if that is not known. */
  #known: string | null | undefined;
  /** The ref string of the version that `next` last returned. */
  #returned: string | undefined;
  /** A version that has arrived, and that `next` has not returned yet. */
  #arrived: ObjectRef | undefined;
  /** Set while waiting for a change. */
  #waiting: AbortController | undefined;

  constructor(name: string, context: FollowContext) {
    this.#name = name;
    this.#context = context;
  }

  get isBound(): boolean {
    return this.#known !== null;
  }

  next(): ObjectRef | undefined {
    this.#context.check();
    // A copy can be evicted after it has arrived.
    if (this.#arrived !== undefined && !this.#context.store.contains(this.#arrived)) this.repeat();
    const ref = this.#arrived;
    this.#arrived = undefined;
    if (ref !== undefined) this.#returned = this.#known!;
    if (this.#waiting === undefined && (ref === undefined || this.#context.prefetches)) void this.#awaitChange();
    return ref;
  }

  repeat(): void {
    this.stop();
    this.#known = this.#returned = undefined;
  }

  stop(): void {
    this.#waiting?.abort();
    this.#arrived?.[Symbol.dispose]();
    this.#waiting = this.#arrived = undefined;
  }

  // Outlasts restarts of the server and of the cluster directory, and versions that are lost before they arrive.
  async #awaitChange(): Promise<void> {
    this.#waiting = new AbortController();
    const { signal } = this.#waiting;
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        return await this.#lookUp(signal);
      } catch (error) {
        if (failures === FAILURES_BEFORE_WARNING && !signal.aborted) {
          const text = `The name ${JSON.stringify(this.#name)} is not being updated: ${(error as Error).message}`;
          warn("PLASMID_NOT_FOLLOWED", text);
        }
        // If the version was replaced before it arrived, its successor is already published.
        const isReplaced = failures === 0 && isGone(error);
        const delayMs = isReplaced ? 0 : backoffDelay(NAME_RETRY_BACKOFF_MS, failures);
        await new Promise<void>(resolve => startTimeout(resolve, delayMs).unref());
      }
    }
  }

  async #lookUp(signal: AbortSignal): Promise<void> {
    const { names, store, wake } = this.#context;
    const text = await names.poll(this.#name, this.#known, signal);
    const ref = text === null || text === this.#returned ? undefined : store.parse(text);
    try {
      if (ref !== undefined) {
        await store.wait([ref], { signal });
        // The wait also ends if the transfer fails. Only a get reports why.
        if (!store.contains(ref)) await store.get(ref, { signal });
      }
      signal.throwIfAborted();
    } catch (error) {
      ref?.[Symbol.dispose]();
      throw error;
    }
    this.#known = text;
    // The same object may be published again.
    if (text === null) this.#returned = undefined;
    this.#arrived = ref;
    this.#waiting = undefined;
    wake(this.waker);
  }
}
