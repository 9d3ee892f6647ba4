import { AsyncLocalStorage } from "node:async_hooks";
import { race } from "../base/async/race.ts";
import { AbortedError, DeadlockError, TimedOutError } from "../base/errors.ts";
import { idText } from "../object/ref.ts";
import { MAX_TIMER_MS, startTimeout, startUserTimeout, type Timeout } from "../runtime/time/clock.ts";
import { xxHash32 } from "../runtime/values/hash.ts";
import { type Claim, type ClaimRequest, Claims } from "../store/shared/claims.ts";
import type { SharedStructure, SharedStructures } from "../store/shared/structures.ts";
import { Dependencies, type WaitNode } from "./dependencies.ts";
import { WAITER_POLL_MS } from "./timeouts.ts";

/** The outcome of another thread's computation. */
export type Outcome = { readonly value: unknown } | { readonly error: unknown };

/** A request to compute one value. */
export interface ComputeRequest {
  /** The request's id, unique within this thread. */
  readonly id: number;
  /** The name of the store object that will hold the value. */
  readonly name: string;
  readonly hardTimeout: number;
  /** True if the first caller has a stale value and doesn't have to wait. */
  readonly isRefresh: boolean;
  /** Computes and stores the value. `hasOthers` returns whether several callers in this thread are waiting for it. */
  run(signal: AbortSignal, hasOthers: () => boolean): Promise<unknown>;
  /** True if the key was invalidated since this request began or got its result. New callers then need a new one. */
  isOutdated(): boolean;
  /** Stores an error for other threads. */
  fail(error: unknown): void;
  /** Returns the value or error that another thread has stored, if any. */
  storedOutcome(): Outcome | undefined;
  /** Called when this thread starts waiting for another one to compute the value. */
  onWait(): void;
  /** The stored entry's `createdAt`; undefined if the value was not stored. */
  createdAt?: number | undefined;
  /** A copy of a value that was not stored, for callers that must not share the original. */
  copy?: unknown;
}

/** A computation in progress: this thread is either running it or waiting for another thread to finish it. */
export interface Flight {
  readonly job: ComputeRequest;
  readonly result: Promise<unknown>;
  readonly abort: AbortController;
  /** The exclusive right to compute the value. Undefined while another thread has it, or if the claim table is full. */
  claim: Claim | undefined;
  /** Timer for the next check of whether other threads are still waiting. */
  pollTimer?: Timeout;
  callers: number;
  isFinished: boolean;
}

/** One caller's wait for a computation in progress. */
export interface Wait {
  readonly result: Promise<unknown>;
  /** Stops waiting. */
  end(): void;
}

/** The async context of a compute function. Inherited by all code that it starts, even code that outlives it. */
interface Computation extends WaitNode {
  /** The computation that requested this value and is waiting for it. */
  readonly outer: Computation | undefined;
  /** Cleanup functions for this computation's edges in the wait-for graph. */
  readonly waits: Set<() => void>;
  isFinished: boolean;
}

const computing = new AsyncLocalStorage<Computation | undefined>();

const noop = () => {};

/** Returns the innermost computation that is still running. */
function running(computation: Computation | undefined): Computation | undefined {
  let found = computation;
  while (found?.isFinished) found = found.outer;
  return found;
}

/** Cross-process single-flight: one thread computes each missing value while the others wait. */
export class Flights {
  readonly #claims: Claims;
  readonly #dependencies: Dependencies;
  readonly #store: string;
  /** Identifies the cache. Caches in two directories may have the same name. */
  readonly #id: string;
  readonly #flights = new Map<string, Flight>();

  /** `claims` is the shared structure that records which thread computes which value. */
  constructor(structures: SharedStructures, claims: SharedStructure) {
    this.#claims = new Claims(structures, claims);
    this.#dependencies = new Dependencies(structures);
    this.#store = structures.segment.name;
    this.#id = idText(claims.ref);
  }

  /**
   * Joins this thread's flight for a value, or starts one by calling `job`. The caller must call `leave` afterwards.
   *
   * @throws DeadlockError if the caller is itself computing this value.
   */
  join(name: string, job: () => ComputeRequest): Flight {
    const id = this.#idOf(name);
    for (let own = running(computing.getStore()); own !== undefined; own = running(own.outer)) {
      if (own.id === id) throw this.#deadlock(name, "asks for the same value");
    }
    let flight = this.#flights.get(name);
    // Don't join a flight that was just aborted: its error is not meant for this caller.
    if (flight === undefined || flight.abort.signal.aborted || flight.job.isOutdated()) flight = this.#begin(job());
    flight.callers++;
    return flight;
  }

  /**
   * Starts a caller's wait for a flight that it has joined. Rejects with a DeadlockError if the flight is waiting for
   * the caller's own computation. `hasFallback` is true if the caller will time out and use a stale value.
   * `hardTimeout` is the caller's, and may be shorter than the flight's.
   */
  wait(flight: Flight, hasFallback: boolean, hardTimeout: number): Wait {
    const own = hasFallback ? undefined : running(computing.getStore());
    const hasShorterTimeout = hardTimeout < flight.job.hardTimeout && hardTimeout <= MAX_TIMER_MS;
    if (own === undefined && !hasShorterTimeout) return { result: flight.result, end: noop };
    const { name } = flight.job;
    const { promise: result, resolve, reject } = Promise.withResolvers<unknown>();
    flight.result.then(resolve, reject);
    const timer = hasShorterTimeout ? startUserTimeout(() => reject(this.#timeoutError()), hardTimeout) : undefined;
    const onCycle = () => reject(this.#deadlock(name, "waits for another value, whose function waits for the first"));
    const wanted = { id: this.#idOf(name), dependencies: this.#dependencies };
    const unwatch = own === undefined ? noop : Dependencies.watch(own, wanted, onCycle);
    own?.waits.add(unwatch);
    const end = () => {
      timer?.cancel();
      own?.waits.delete(unwatch);
      unwatch();
    };
    return { result, end };
  }

  /** Removes a caller from a computation. The last caller to leave aborts it, unless `isNeeded` is true. */
  leave(flight: Flight, isNeeded: boolean): void {
    flight.pollTimer?.cancel();
    if (--flight.callers === 0 && !isNeeded) this.#abortUnlessAwaited(flight);
  }

  #abortUnlessAwaited(flight: Flight): void {
    if (flight.callers > 0 || flight.isFinished) return;
    if (flight.claim !== undefined && this.#claims.isAwaited(flight.claim)) {
      // Poll, because other threads send no notification when they give up or die.
      flight.pollTimer = startTimeout(() => this.#abortUnlessAwaited(flight), WAITER_POLL_MS);
      flight.pollTimer.unref();
    } else {
      flight.abort.abort(new AbortedError("no caller is waiting for the value", { store: this.#store }));
    }
  }

  #deadlock(name: string, how: string): DeadlockError {
    return new DeadlockError(
      `the function that computes a value ${how}`,
      { store: this.#store, object: JSON.stringify(name) },
      "Use `stale`, or another key.",
    );
  }

  #idOf(name: string): string {
    return `${this.#id}\0${name}`;
  }

  #begin(job: ComputeRequest): Flight {
    const { name } = job;
    const abort = new AbortController();
    const { promise: result, resolve } = Promise.withResolvers<unknown>();
    const flight: Flight = { job, result, abort, claim: undefined, callers: 0, isFinished: false };
    this.#flights.set(name, flight);
    const run = this.#run(flight).finally(() => {
      flight.isFinished = true;
      if (this.#flights.get(name) === flight) this.#flights.delete(name);
    });
    resolve(run);
    // Avoid an unhandled rejection if all callers have left.
    result.catch(() => {});
    return flight;
  }

  async #run(flight: Flight): Promise<unknown> {
    const { job, abort } = flight;
    // Keep the other thread's result once it is seen. If it were deleted before a second read, this thread would have
    // neither a value nor the right to compute one.
    let arrived: Outcome | undefined;
    const poll = () => {
      arrived = job.storedOutcome();
      return arrived !== undefined;
    };
    // Start this timer before the first `await` if possible: a test may advance fake timers right after the call.
    let timer: Timeout | undefined;
    const claiming = this.#claim(job, abort.signal, poll);
    if (!(claiming instanceof Promise)) timer = this.#startHardTimeout(flight);
    const claim = await claiming;
    flight.claim = claim;
    try {
      timer ??= this.#startHardTimeout(flight);
      // The thread that held the claim before this one may have stored the value since the last check.
      if (claim !== undefined) poll();
      if (arrived === undefined) return await this.#compute(flight);
      if ("error" in arrived) throw arrived.error;
      return arrived.value;
    } finally {
      timer?.cancel();
      if (claim !== undefined) this.#claims.release(claim.row, 0, true);
    }
  }

  #startHardTimeout({ job, abort }: Flight): Timeout | undefined {
    if (job.hardTimeout > MAX_TIMER_MS) return undefined;
    return startUserTimeout(() => abort.abort(this.#timeoutError()), job.hardTimeout);
  }

  /** Acquires the right to compute the value. Gives up if the value arrives first or the claim table is full. */
  #claim(
    job: ComputeRequest,
    signal: AbortSignal,
    hasArrived: () => boolean,
  ): Claim | undefined | Promise<Claim | undefined> {
    const request = requestFor(job.name);
    const claim = this.#claims.tryAcquire(request);
    // If the claim table is full, compute without a claim. Another thread may then duplicate the work.
    if (claim !== undefined || hasArrived() || this.#claims.isFull) return claim;
    job.onWait();
    return this.#claims.acquire(request, { signal, timeout: job.hardTimeout }, () => this.#timeoutError(), hasArrived);
  }

  async #compute(flight: Flight): Promise<unknown> {
    const { job, abort } = flight;
    const own: Computation = {
      id: this.#idOf(job.name),
      dependencies: this.#dependencies,
      outer: job.isRefresh ? undefined : running(computing.getStore()),
      waits: new Set(),
      isFinished: false,
    };
    const { signal } = abort;
    try {
      signal.throwIfAborted();
      const result = computing.run(own, () => job.run(signal, () => flight.callers > 1));
      // Stop waiting on abort even if the function ignores its signal, so that it can't block the next computation.
      return await race(result, { signal });
    } catch (error) {
      // Don't store the error of an abandoned computation, so that a later caller can retry.
      if (!signal.aborted || signal.reason instanceof TimedOutError) job.fail(error);
      throw error;
    } finally {
      own.isFinished = true;
      for (const unwatch of own.waits) unwatch();
    }
  }

  #timeoutError(): TimedOutError {
    const advice = "Use a longer hardTimeout, or check why the function does not finish.";
    return new TimedOutError("computing the value took longer than hardTimeout", { store: this.#store }, advice);
  }
}

// Builds the request for an exclusive lock on an entry. Entries whose name hashes collide are computed in turn.
function requestFor(name: string): ClaimRequest {
  return { low: xxHash32(name, 1) | 0, high: xxHash32(name, 2) | 0, permits: 1, limit: 1 };
}
