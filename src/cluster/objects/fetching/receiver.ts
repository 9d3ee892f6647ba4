import { Budget } from "../../../base/budget.ts";
import { now, sleep } from "../../../base/clock.ts";
import { AlreadySealedError, FreedError, NotSealedError, ObjectLostError } from "../../../base/errors.ts";
import { timeouts } from "../../../base/timeouts.ts";
import { isFull } from "../../../native/failure.ts";
import { type ObjectRef, refAt } from "../../../object/ref.ts";
import type { ArrivingObject } from "../../../store/cluster-node/arriving-object.ts";
import type { NodeAccess } from "../../../store/cluster-node/node-access.ts";
import {
  FETCH_BEHIND_TASKS_MS,
  FETCH_SPACE_SLICE_MS,
  REFETCH_HOLD_MS,
  REFETCH_WINDOW_MS,
  SILENT_NODE_RETRY_MS,
} from "../../timeouts.ts";
import type { ObjectAnswer } from "../messages.ts";
import type { Peers } from "../peers/peers.ts";
import type { Traffic } from "../peers/traffic.ts";
import { idOf, type PendingFetch, type Sources } from "./sources.ts";

/** Fraction of the store's capacity that objects still being downloaded may occupy. */
const FETCH_SHARE = 0.5;

/** Objects of at least this size are downloaded from a random holder, to spread the load. */
const SPREAD_BYTES = 4 << 20;

/**
 * Errors after which an object that is still missing is requested again. An earlier fetch of it is unfinished and may
 * still fail, or has finished and its copy was evicted at once; or an object that it contains has disappeared.
 */
const RACES = [NotSealedError, AlreadySealedError, FreedError, ObjectLostError];

export type Sealed = Extract<ObjectAnswer, { state: "sealed" }>;

/** How a transfer can end. */
export interface Outcomes {
  stored(wanted: PendingFetch, bytes: number): void;
  failed(wanted: PendingFetch, error: unknown): void;
  /** The object must be requested again. */
  retry(wanted: PendingFetch): void;
}

/** Stores the objects that other nodes have described: waits for space, and downloads their payloads. */
export class Receiver {
  readonly #access: NodeAccess;
  readonly #peers: Peers;
  readonly #sources: Sources;
  readonly #traffic: Traffic;
  readonly #capacity: () => number;
  readonly #signal: AbortSignal;
  readonly #outcomes: Outcomes;
  readonly #transfers: Budget;
  readonly #refetches = new Refetches();

  /** Whether running tasks may still release space. Until then, a wait for space does not time out. */
  expectsSpace: () => boolean = () => false;

  constructor(
    access: NodeAccess,
    peers: Peers,
    sources: Sources,
    traffic: Traffic,
    capacity: () => number,
    signal: AbortSignal,
    outcomes: Outcomes,
  ) {
    this.#access = access;
    this.#peers = peers;
    this.#sources = sources;
    this.#traffic = traffic;
    this.#capacity = capacity;
    this.#signal = signal;
    this.#outcomes = outcomes;
    this.#transfers = new Budget(capacity() * FETCH_SHARE);
  }

  /** Total size of the objects that are being received. */
  get bytesRunning(): number {
    return this.#transfers.used;
  }

  /** Allocates and fills an object. In a full store it retries in short waits, so that small objects can go first. */
  async receive(wanted: PendingFetch, answer: Sealed, references: ObjectRef[], source: string): Promise<void> {
    const { inband, buffers } = answer;
    const bytes = buffers.reduce((sum, length) => sum + length, inband);
    const holdMs = this.#refetches.holdMsOf(idOf(wanted));
    const start = now();
    let end = start + timeouts.fetchSpaceMs;
    for (;;) {
      if (now() - start < FETCH_BEHIND_TASKS_MS && this.expectsSpace()) end = now() + timeouts.fetchSpaceMs;
      // Prefetches (priority 1 or lower) never wait for store space.
      const left = wanted.priority > 1 ? Math.max(0, end - now()) : 0;
      const options = { timeoutMs: Math.min(FETCH_SPACE_SLICE_MS, left), signal: this.#signal };
      try {
        const filled = await this.#transfers.run(bytes, wanted.priority, async () => {
          const object = await this.#access.receive(wanted.words, { inband, buffers, references }, options);
          return (await this.#download(object, wanted, answer, bytes, source)) ? object : undefined;
        });
        // This is outside the budget, which the transfers of its parts need.
        if (filled !== undefined) await this.#complete(filled, wanted, bytes, holdMs);
        return;
      } catch (error) {
        // The object is no longer wanted, or is already here.
        if (!this.#access.pending.isPending(refAt(wanted.words))) return;
        if (RACES.some(type => error instanceof type)) return this.#outcomes.retry(wanted);
        if (!isFull(error) || left <= FETCH_SPACE_SLICE_MS || bytes > this.#capacity()) throw error;
      }
    }
  }

  // Returns false if the draft has been discarded.
  async #download(
    object: ArrivingObject,
    wanted: PendingFetch,
    answer: Sealed,
    bytes: number,
    source: string,
  ): Promise<boolean> {
    try {
      if (answer.payload === undefined) {
        if (!(await this.#fill(object, wanted, bytes, answer.format ?? 1, source))) {
          object.abort();
          this.#outcomes.retry(wanted);
          return false;
        }
      } else {
        object.fill(answer.payload);
        this.#traffic.addReceived(source, bytes);
      }
      return true;
    } catch (error) {
      this.#fail(object, wanted, error);
      return false;
    }
  }

  #fail(object: ArrivingObject, wanted: PendingFetch, error: unknown): void {
    // Record the failure before discarding the draft, or its waiters would immediately request the object again.
    this.#outcomes.failed(wanted, error);
    object.abort();
  }

  async #complete(object: ArrivingObject, wanted: PendingFetch, bytes: number, holdMs: number): Promise<void> {
    try {
      // Whoever waits for the object expects to read it without another transfer.
      const parts = object.parts();
      if (parts.length > 0) await this.#access.fetch(parts, this.#signal);
    } catch (error) {
      return this.#fail(object, wanted, error);
    }
    try {
      await this.#access.lock.retry(() => object.seal(holdMs), { signal: this.#signal });
    } catch {
      // The object, or an object that it contains, is gone. Any process still waiting will request it again.
      object.abort();
      return;
    }
    this.#refetches.onArrival(idOf(wanted), holdMs);
    this.#outcomes.stored(wanted, bytes);
  }

  // Downloads the payload, switching to another node if one fails. If all of them fail, it tries them again. Returns
  // false if the fetch must start over, so that its draft takes no space while the object is awaited or searched for.
  async #fill(
    object: ArrivingObject,
    wanted: PendingFetch,
    bytes: number,
    format: number,
    source: string,
  ): Promise<boolean> {
    const signal = this.#signal;
    const id = idOf(wanted);
    const destinations = object.destinations();
    let from = 0;
    // A popular object soon has copies on other nodes, so pick a source at random.
    const sources = [source, ...(bytes >= SPREAD_BYTES ? await this.#peers.holders(id) : [])];
    let next = sources[Math.floor(Math.random() * sources.length)];
    for (;;) {
      const before = from;
      const tried = new Set<string>();
      while (next !== undefined) {
        tried.add(next);
        const slot = next === wanted.home ? wanted.remote[0]! : 0;
        const reached = await this.#peers.download(next, { slot, id, format, destinations, from, bytes }, signal);
        this.#traffic.addReceived(next, reached - from);
        if (reached === bytes) return true;
        if (reached > from) wanted.silentSince = undefined;
        from = reached;
        next = [wanted.home, ...(await this.#peers.holders(id))].find(other => !tried.has(other));
      }
      if (!this.#peers.isServing(wanted.home)) return false;
      this.#sources.checkSilence(wanted);
      if (from === before) await sleep(SILENT_NODE_RETRY_MS);
      const answer = await this.#sources.describeOne(wanted.home, wanted);
      // The node is not silent, but cannot read its store for now.
      if (answer?.state === "unsealed") wanted.silentSince = undefined;
      if (answer?.state === "freed") throw new FreedError("the object was freed on its node");
      if (answer?.state === "lost" && tried.size === 1) return false;
      // The home has a copy in an earlier format, so it cannot continue this download.
      if (answer?.state === "sealed" && (answer.format ?? 1) < format) return false;
      next = wanted.home;
    }
  }
}

/** The most arrivals that are remembered. Only the recent ones matter. */
const MAX_ARRIVALS = 1024;

/**
 * Detects copies that are evicted before their readers get to them. A full store evicts copies first, so fetches that
 * don't fit side by side could otherwise displace each other forever.
 */
class Refetches {
  /** By object, oldest first. */
  readonly #arrivals = new Map<string, { readonly at: number; readonly holdMs: number }>();

  /** Call it when a fetch begins. Returns how long the object must stay after its arrival, in milliseconds. */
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
