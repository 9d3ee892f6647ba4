import { WeightedSemaphore } from "../../../base/async/weighted-semaphore.ts";
import { AlreadySealedError, FreedError, NotSealedError, ObjectLostError } from "../../../base/errors.ts";
import { timeouts } from "../../../base/timeouts.ts";
import { Code } from "../../../native/code.ts";
import { isFull } from "../../../native/failure.ts";
import { idText, type ObjectRef } from "../../../object/ref.ts";
import { now, sleep } from "../../../runtime/time/clock.ts";
import { random } from "../../../runtime/values/random.ts";
import { gateOf, nodeAccessOf, pendingOf, refsOf } from "../../../store/access.ts";
import type { ArrivingObject } from "../../../store/cluster-node/arriving-object.ts";
import { refKey } from "../../../store/remote/remote-refs.ts";
import type { Store } from "../../../store/store.ts";
import { OVERFLOW_DELAY_MS } from "../../../store/timeouts.ts";
import { OVERFLOWS, RENEWS } from "../../../store/wait/wait-options.ts";
import {
  FETCH_BEHIND_TASKS_MS,
  FETCH_SPACE_SLICE_MS,
  REFETCH_HOLD_MS,
  REFETCH_WINDOW_MS,
  SILENT_NODE_RETRY_MS,
} from "../../timeouts.ts";
import type { ObjectAnswer } from "../messages.ts";
import { download } from "./download.ts";
import type { FetchDeps, PendingFetch, Sources } from "./sources.ts";

/** Fraction of the store's capacity that objects still being downloaded may occupy. */
const FETCH_SHARE = 0.5;

/** Objects of at least this size are downloaded from a random holder, to spread the load. */
const SPREAD_BYTES = 4 << 20;

/**
 * Errors that mean an allocation lost a race: an earlier fetch of the object is still running, its copy was evicted
 * immediately, or an object that it contains has disappeared. If the object is still missing, it is requested again.
 */
const RACES = [NotSealedError, AlreadySealedError, FreedError, ObjectLostError];

/** Maximum arrivals that `Refetches` remembers. Only the recent ones matter. */
const MAX_ARRIVALS = 1024;

/** Minimum number of marked objects before those that have ended are searched for. */
const MIN_PRUNE_AT = 1024;

/** A call's object keeps its place in the queue for space while that moves, and then until it is due to overflow. */
const CALL_WAIT = { timeout: OVERFLOW_DELAY_MS.stalled + FETCH_SPACE_SLICE_MS, [OVERFLOWS]: true, [RENEWS]: true };

export type Sealed = Extract<ObjectAnswer, { state: "sealed" }>;

interface Outcomes {
  stored(wanted: PendingFetch, bytes: number): void;
  failed(wanted: PendingFetch, error: unknown): void;
  /** The object must be requested again. */
  retry(wanted: PendingFetch): void;
}

/** Stores the objects that other nodes have described: waits for space, and downloads their payloads. */
export class Receiver {
  readonly #deps: FetchDeps;
  readonly #sources: Sources;
  readonly #signal: AbortSignal;
  readonly #outcomes: Outcomes;
  readonly #transfers: WeightedSemaphore;
  readonly #refetches = new Refetches();
  /** Weak refs to the objects that may overflow, by key. */
  readonly #ofCalls = new Map<string, ObjectRef>();
  /** The size of `#ofCalls` at which the objects that have ended are removed from it. */
  #pruneAt = MIN_PRUNE_AT;

  /** Whether running tasks may still release space. Until then, a wait for space does not time out. */
  expectsSpace: () => boolean = () => false;

  constructor(deps: FetchDeps, sources: Sources, capacity: number, signal: AbortSignal, outcomes: Outcomes) {
    this.#deps = deps;
    this.#sources = sources;
    this.#signal = signal;
    this.#outcomes = outcomes;
    this.#transfers = new WeightedSemaphore(capacity * FETCH_SHARE);
  }

  /** Total size of the objects that are being received. */
  get bytesRunning(): number {
    return this.#transfers.used;
  }

  /** Lets the arguments or results of a call overflow when they are fetched, and also the objects that they contain. */
  allowOverflow(refs: readonly ObjectRef[] = []): void {
    const { store } = this.#deps;
    for (const ref of refs) this.#ofCalls.set(refKey(ref), refsOf(store).borrow(ref));
    if (this.#ofCalls.size < this.#pruneAt) return;
    for (const [key, ref] of this.#ofCalls) {
      const state = pendingOf(store).stateOf(ref);
      if (state === Code.FREED || state === Code.LOST) this.#ofCalls.delete(key);
    }
    this.#pruneAt = MIN_PRUNE_AT + 2 * this.#ofCalls.size;
  }

  /** Allocates and fills an object. In a full store it retries in short waits, so that small objects can go first. */
  async receive(
    store: Store,
    wanted: PendingFetch,
    answer: Sealed,
    references: ObjectRef[],
    source: string,
  ): Promise<void> {
    const { inband, buffers } = answer;
    const bytes = bytesOf(answer);
    const holdMs = this.#refetches.holdMsOf(idText(wanted.ref));
    const start = now();
    let end = start + timeouts.fetchSpaceMs;
    for (;;) {
      if (now() - start < FETCH_BEHIND_TASKS_MS && this.expectsSpace()) end = now() + timeouts.fetchSpaceMs;
      // Prefetches (priority 1 or lower) never wait for store space.
      const left = wanted.priority > 1 ? Math.max(0, end - now()) : 0;
      const isOfCall = answer.isResult || this.#ofCalls.has(refKey(wanted.ref));
      if (isOfCall) this.allowOverflow(references);
      const wait = isOfCall && wanted.priority > 1 ? CALL_WAIT : { timeout: Math.min(FETCH_SPACE_SLICE_MS, left) };
      const options = { ...wait, signal: this.#signal };
      try {
        const filled = await this.#transfers.run(bytes, wanted.priority, async () => {
          const object = await nodeAccessOf(store).receive(wanted.ref, { inband, buffers, references }, options);
          return (await this.#fill(object, wanted, answer, source)) ? object : undefined;
        });
        // Wait for the object's parts outside the semaphore, because their own transfers need it.
        if (filled !== undefined) await this.#complete(filled, wanted, bytes, holdMs);
        return;
      } catch (error) {
        // The object is no longer wanted, or is already here.
        if (!pendingOf(store).isPending(wanted.ref)) return;
        if (RACES.some(type => error instanceof type)) return this.#outcomes.retry(wanted);
        if (!isFull(error) || left <= FETCH_SPACE_SLICE_MS || bytes > store.stats().capacity) throw error;
      }
    }
  }

  // Returns false if the draft has been discarded.
  async #fill(object: ArrivingObject, wanted: PendingFetch, answer: Sealed, source: string): Promise<boolean> {
    try {
      if (answer.payload !== undefined) {
        object.fill(answer.payload);
        this.#deps.traffic.addReceived(source, answer.payload.length);
        return true;
      }
      if (await this.#download(object, wanted, answer, source)) return true;
      object.abort();
      this.#outcomes.retry(wanted);
    } catch (error) {
      this.#fail(object, wanted, error);
    }
    return false;
  }

  #fail(object: ArrivingObject, wanted: PendingFetch, error: unknown): void {
    // Record the failure before discarding the draft, or its waiters would immediately request the object again.
    this.#outcomes.failed(wanted, error);
    object.abort();
  }

  async #complete(object: ArrivingObject, wanted: PendingFetch, bytes: number, holdMs: number): Promise<void> {
    try {
      // Fetch the parts before sealing, because waiters expect to read the object without another transfer.
      const parts = object.parts();
      if (parts.length > 0) await nodeAccessOf(this.#deps.store).fetch(parts, this.#signal);
    } catch (error) {
      return this.#fail(object, wanted, error);
    }
    try {
      await gateOf(this.#deps.store).retry(() => object.seal(holdMs), { signal: this.#signal });
    } catch {
      // The object, or an object that it contains, is gone. Any process still waiting will request it again.
      object.abort();
      return;
    }
    this.#refetches.onArrival(idText(wanted.ref), holdMs);
    this.#outcomes.stored(wanted, bytes);
  }

  // Downloads the payload, switching to another node if one fails. If all of them fail, it tries them again. Returns
  // false if the fetch must start over, so that its draft takes no space while the object is awaited or searched for.
  async #download(object: ArrivingObject, wanted: PendingFetch, answer: Sealed, source: string): Promise<boolean> {
    const { store, peers, traffic } = this.#deps;
    const [id, bytes, format] = [idText(wanted.ref), bytesOf(answer), answer.format];
    const destinations = object.destinations();
    let from = 0;
    // A popular object soon has copies on other nodes, so pick a source at random.
    const sources = [source, ...(bytes >= SPREAD_BYTES ? await peers.holders(id) : [])];
    let next = sources[Math.floor(random() * sources.length)];
    for (;;) {
      const before = from;
      const tried = new Set<string>();
      while (next !== undefined) {
        tried.add(next);
        const slot = next === wanted.home ? wanted.remote.slot : 0;
        const reached = await download(
          store,
          peers,
          next,
          { slot, id, format, destinations, from, bytes },
          this.#signal,
        );
        traffic.addReceived(next, reached - from);
        if (reached === bytes) return true;
        if (reached > from) wanted.silentSince = undefined;
        from = reached;
        next = [wanted.home, ...(await peers.holders(id))].find(other => !tried.has(other));
      }
      if (!peers.isServing(wanted.home)) return false;
      this.#sources.checkSilence(wanted);
      if (from === before) await sleep(SILENT_NODE_RETRY_MS);
      const again = await this.#sources.describeOne(wanted.home, wanted);
      // The node responds, but cannot read its store at the moment.
      if (again?.state === "unsealed") wanted.silentSince = undefined;
      if (again?.state === "freed") throw new FreedError("the object was freed on its node");
      if (again?.state === "lost" && tried.size === 1) return false;
      // The home has a copy in another format, so it cannot continue this download.
      if (again?.state === "sealed" && again.format !== format) return false;
      next = wanted.home;
    }
  }
}

function bytesOf({ inband, buffers }: Sealed): number {
  return buffers.reduce((sum, length) => sum + length, inband);
}

/**
 * Detects copies that are evicted before their readers get to them. A full store evicts copies first, so fetches that
 * don't fit side by side could otherwise displace each other forever.
 */
class Refetches {
  /** By object, oldest first. */
  readonly #arrivals = new Map<string, { readonly at: number; readonly holdMs: number }>();

  /** Call it when a fetch begins. Returns how long to protect the copy from eviction. Each refetch doubles that. */
  holdMsOf(key: string): number {
    const last = this.#arrivals.get(key);
    if (last === undefined || now() - last.at > last.holdMs + REFETCH_WINDOW_MS) return 0;
    return Math.min(Math.max(2 * last.holdMs, REFETCH_HOLD_MS.initial), REFETCH_HOLD_MS.max);
  }

  onArrival(key: string, holdMs: number): void {
    this.#arrivals.delete(key);
    this.#arrivals.set(key, { at: now(), holdMs });
    if (this.#arrivals.size > MAX_ARRIVALS) this.#arrivals.delete(this.#arrivals.keys().next().value!);
  }
}
