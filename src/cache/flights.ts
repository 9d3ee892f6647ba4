import { AsyncLocalStorage } from "node:async_hooks";
import { MAX_TIMER_MS, startTimeout, startUserTimeout, type Timeout } from "../base/clock.ts";
import { AbortedError, DeadlockError, TimedOutError } from "../base/errors.ts";
import { race } from "../base/race.ts";
import { type Claim, type ClaimRequest, Claims } from "../store/shared/claims.ts";
import type { SharedStructure, SharedStructures } from "../store/shared/structures.ts";
import { Dependencies, type Wanted } from "./dependencies.ts";
import { WAITER_POLL_MS } from "./timeouts.ts";

/** The end of a wait for another thread's computation. */
export type Arrived = { readonly value: unknown } | { readonly error: unknown };

/** One value to compute. */
export interface Job {
  /** Unique in this thread. */
  readonly id: number;
  /** The name of its entry. */
  readonly name: string;
  readonly hardTimeout: number;
  /** Its first caller has an old value, and need not wait for it. */
  readonly isRefresh: boolean;
  /** Computes the value, and stores it for other threads. `hasOthers`: whether several callers of this thread wait for it. */
  run(signal: AbortSignal, hasOthers: () => boolean): Promise<unknown>;
  /** Was the value deleted since its computation began, or since it has arrived? Then it is not for callers that come now. */
  isOutdated(): boolean;
  /** Stores an error for other threads. */
  fail(error: unknown): void;
  /** The value or error that another thread has stored. */
  arrived(): Arrived | undefined;
  /** Another thread computes the value, so this one waits. */
  onWait(): void;
  /** The `madeAt` of the entry with the value, if it was stored. */
  madeAt?: number | undefined;
  /** A copy of a value that was not stored, for the callers that must not get the function's own object. */
  copy?: unknown;
}

/** A computation, or the wait for that of another thread. */
export interface Flight {
  readonly job: Job;
  readonly result: Promise<unknown>;
  readonly abort: AbortController;
  /** The right to compute the value. Undefined: it waits for another thread, or there was no row for a claim. */
  claim: Claim | undefined;
  /** The next check whether other threads still wait. */
  look?: Timeout;
  callers: number;
  isOver: boolean;
}

/** The wait of one caller for a flight. */
export interface Wait {
  readonly result: Promise<unknown>;
  /** The caller does not wait any more. */
  end(): void;
}

/** A function that computes a value. All code that it starts knows it, also code that outlives it. */
interface Computation extends Wanted {
  /** The function that has asked for the value, and waits for it. */
  readonly outer: Computation | undefined;
  /** Each ends the record of a wait for another value. */
  readonly waits: Set<() => void>;
  isOver: boolean;
}

const computing = new AsyncLocalStorage<Computation | undefined>();

const nothing = () => {};

/** The innermost function that still runs. */
function running(computation: Computation | undefined): Computation | undefined {
  let found = computation;
  while (found?.isOver) found = found.outer;
  return found;
}

/** Lets one thread compute each missing value, in all processes. The others wait for it. */
export class Flights {
  readonly #claims: Claims;
  readonly #dependencies: Dependencies;
  readonly #store: string;
  /** Identifies the cache. Caches in two directories may have the same name. */
  readonly #id: string;
  readonly #flights = new Map<string, Flight>();

  /** `claims`: the structure with the rights to compute values. */
  constructor(structures: SharedStructures, claims: SharedStructure) {
    this.#claims = new Claims(structures, claims);
    this.#dependencies = new Dependencies(structures);
    this.#store = structures.segment.name;
    this.#id = claims.ref.subarray(1).join();
  }

  /**
   * Joins the computation of a value in this thread, or begins it. `join` calls it only in the second case. The caller must `leave`.
   *
   * @throws DeadlockError if the caller computes this very value.
   */
  join(name: string, job: () => Job): Flight {
    const id = this.#idOf(name);
    for (let own = running(computing.getStore()); own !== undefined; own = running(own.outer)) {
      if (own.id === id) throw this.#deadlock(name, "asks for the same value");
    }
    let flight = this.#flights.get(name);
    // One that was aborted a moment ago ends with an error that is not for this caller.
    if (flight === undefined || flight.abort.signal.aborted || flight.job.isOutdated()) flight = this.#begin(job());
    flight.callers++;
    return flight;
  }

  /**
   * Begins the wait of a caller that has joined a flight. Its result is a DeadlockError if the flight waits for the caller's function.
   * `canGoOn`: the caller continues with an old value after some time. `hardTimeout`: that of the caller, which may be shorter than the flight's.
   */
  wait(flight: Flight, canGoOn: boolean, hardTimeout: number): Wait {
    const own = canGoOn ? undefined : running(computing.getStore());
    const isImpatient = hardTimeout < flight.job.hardTimeout && hardTimeout <= MAX_TIMER_MS;
    if (own === undefined && !isImpatient) return { result: flight.result, end: nothing };
    const { name } = flight.job;
    const { promise: result, resolve, reject } = Promise.withResolvers<unknown>();
    flight.result.then(resolve, reject);
    const timer = isImpatient ? startUserTimeout(() => reject(this.#late()), hardTimeout) : undefined;
    const onCycle = () => reject(this.#deadlock(name, "waits for another value, whose function waits for the first"));
    const wanted = { id: this.#idOf(name), dependencies: this.#dependencies };
    const forget = own === undefined ? nothing : Dependencies.watch(own, wanted, onCycle);
    own?.waits.add(forget);
    const end = () => {
      timer?.cancel();
      own?.waits.delete(forget);
      forget();
    };
    return { result, end };
  }

  /** The caller does not need the value any more. `isNeeded`: the computation continues even if nobody waits for it. */
  leave(flight: Flight, isNeeded: boolean): void {
    flight.look?.cancel();
    if (--flight.callers === 0 && !isNeeded) this.#abortUnlessAwaited(flight);
  }

  #abortUnlessAwaited(flight: Flight): void {
    if (flight.callers > 0 || flight.isOver) return;
    if (flight.claim !== undefined && this.#claims.isAwaited(flight.claim)) {
      // Other threads do not tell when they give up or die.
      flight.look = startTimeout(() => this.#abortUnlessAwaited(flight), WAITER_POLL_MS);
      flight.look.unref();
    } else {
      flight.abort.abort(new AbortedError("nobody waits for the value any more", { store: this.#store }));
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

  #begin(job: Job): Flight {
    const { name } = job;
    const abort = new AbortController();
    const { promise: result, resolve } = Promise.withResolvers<unknown>();
    const flight: Flight = { job, result, abort, claim: undefined, callers: 0, isOver: false };
    this.#flights.set(name, flight);
    const run = this.#run(flight).finally(() => {
      flight.isOver = true;
      if (this.#flights.get(name) === flight) this.#flights.delete(name);
    });
    resolve(run);
    // A caller may have left before it fails.
    result.catch(() => {});
    return flight;
  }

  async #run(flight: Flight): Promise<unknown> {
    const { job, abort } = flight;
    // A value that has ended the wait counts, even if it is deleted a moment later: without a claim, this thread must not compute another one.
    let arrived: Arrived | undefined;
    const look = () => {
      arrived = job.arrived();
      return arrived !== undefined;
    };
    // Started before the first `await`, because a test may advance fake timers right after the call.
    let timer: Timeout | undefined;
    const claiming = this.#claim(job, abort.signal, look);
    if (!(claiming instanceof Promise)) timer = this.#startHardTimeout(flight);
    const claim = await claiming;
    flight.claim = claim;
    try {
      timer ??= this.#startHardTimeout(flight);
      // The last owner may have stored its value since this thread has looked.
      if (claim !== undefined) look();
      if (arrived === undefined) return await this.#compute(flight);
      if ("error" in arrived) throw arrived.error;
      return arrived.value;
    } finally {
      timer?.cancel();
      if (claim !== undefined) this.#claims.end(claim.row, 0, true);
    }
  }

  #startHardTimeout({ job, abort }: Flight): Timeout | undefined {
    if (job.hardTimeout > MAX_TIMER_MS) return undefined;
    return startUserTimeout(() => abort.abort(this.#late()), job.hardTimeout);
  }

  /** The right to compute the value. Undefined: `hasArrived` has returned true, or there is no row for a claim. */
  #claim(job: Job, signal: AbortSignal, hasArrived: () => boolean): Claim | undefined | Promise<Claim | undefined> {
    const request = requestFor(job.name);
    const claim = this.#claims.tryTake(request);
    // Without a free row, this thread computes its value without a claim. Another one may do the same.
    if (claim !== undefined || hasArrived() || this.#claims.isFull) return claim;
    job.onWait();
    return this.#claims.take(request, { signal, timeoutMs: job.hardTimeout }, () => this.#late(), hasArrived);
  }

  async #compute(flight: Flight): Promise<unknown> {
    const { job, abort } = flight;
    const own: Computation = {
      id: this.#idOf(job.name),
      dependencies: this.#dependencies,
      outer: job.isRefresh ? undefined : running(computing.getStore()),
      waits: new Set(),
      isOver: false,
    };
    const { signal } = abort;
    try {
      signal.throwIfAborted();
      const result = computing.run(own, () => job.run(signal, () => flight.callers > 1));
      // The function may ignore its signal, and the next computation must not wait for it.
      return await race(result, { signal });
    } catch (error) {
      // If nobody waits any more, another caller may compute the value.
      if (!signal.aborted || signal.reason instanceof TimedOutError) job.fail(error);
      throw error;
    } finally {
      own.isOver = true;
      for (const forget of own.waits) forget();
    }
  }

  #late(): TimedOutError {
    const advice = "Use a longer hardTimeout, or check why the function does not end.";
    return new TimedOutError("computing the value takes longer than hardTimeout", { store: this.#store }, advice);
  }
}

// Two keys with one hash only wait for each other.
function requestFor(name: string): ClaimRequest {
  return { low: Bun.hash.xxHash32(name, 1) | 0, high: Bun.hash.xxHash32(name, 2) | 0, permits: 1, limit: 1 };
}
