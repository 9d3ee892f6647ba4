import { throwPrivateConstructor } from "../base/arguments.ts";
import { DeadlockError, TimedOutError } from "../base/errors.ts";
import { LOCATION } from "../base/identity.ts";
import { REDUCE } from "../codec/classes/serializers.ts";
import { currentFlow, type Flow, FlowPromise, newFlow, permitsIn } from "../runtime/context/await-flow.ts";
import { hotReloads } from "../runtime/modules/hot-reload.ts";
import { startTimeout } from "../runtime/time/clock.ts";
import type { Claim, ClaimRequest } from "../store/shared/claims.ts";
import { checkSignal, timeoutOf, type WaitOptions } from "../store/wait/wait-options.ts";
import type { PermitQueue } from "./permit-queue.ts";
import type { Acquisition, Executor } from "./reloads.ts";

/** A caller that is blocked by permits that it holds itself is considered deadlocked after this long. */
const DEADLOCK_MS = 1000;
const ADVICE = "Acquire it once, and release it before you acquire it again.";

/**
 * Permits held on a lock or semaphore. They are returned by `release`, at the end of a `using` block, or when the
 * thread or process exits for any reason. Garbage collecting this object does not release them.
 *
 * @example
 * ```ts
 * using permit = await gpu.acquire();
 * console.log(permit.token, permit.held); // 27340918234 true
 * ```
 */
export class Permit implements Disposable {
  /** The name of the lock or semaphore. */
  readonly name: string;
  /**
   * A fencing token, greater than that of every earlier owner. A service that tracks the highest token can reject late
   * requests from former owners.
   */
  readonly token: number;
  /** @internal */
  readonly [LOCATION]: string;
  readonly #queue: PermitQueue;
  readonly #claim: Claim;
  readonly #flow: Flow | undefined;
  #released = false;

  /** @internal */
  constructor(queue: PermitQueue, claim: Claim, flow?: Flow) {
    if (typeof claim !== "object") throwPrivateConstructor('call Lock.acquire(store, "migrate")');
    this.name = queue.name;
    this[LOCATION] = queue.store[LOCATION];
    this.token = claim.token;
    this.#queue = queue;
    this.#claim = claim;
    this.#flow = flow;
  }

  /**
   * False after `release`, or if the permits were lost because the store was closed or destroyed. While it is true, no
   * other process can hold them.
   *
   * @example `if (!lock.held) throw new Error("The lock was lost.");`
   */
  get held(): boolean {
    return !this.#released && this.#claim.claims.holds(this.#claim.row);
  }

  /**
   * Releases the permits. Calling it again does nothing.
   *
   * @example `lock.release();`
   */
  release(): void {
    if (this.#released) return;
    this.#released = true;
    if (this.#flow !== undefined) this.#flow.ended = true;
    this.#queue.release(this.#claim);
  }

  [Symbol.dispose](): void {
    this.release();
  }

  /** @internal */
  [REDUCE](): never {
    throw new TypeError("a lock or permit belongs to the process that acquired it, so pass its name or its Semaphore");
  }
}

type PermitType<P extends Permit> = new (queue: PermitQueue, claim: Claim, flow?: Flow) => P;

/** Returns undefined except under `bun --hot`. */
function trackAcquisition(queue: PermitQueue): Acquisition | undefined {
  const reloads = hotReloads();
  return reloads && new (require("./reloads.ts") as typeof import("./reloads.ts")).Acquisition(reloads, queue);
}

/** Takes permits if they are free, and wraps them in an instance of `PermitClass`. */
export function tryAcquire<P extends Permit>(
  queue: PermitQueue,
  request: ClaimRequest,
  PermitClass: PermitType<P>,
): P | undefined {
  let claim = queue.tryTake(request);
  const tracked = trackAcquisition(queue);
  if (claim === undefined && tracked !== undefined) {
    tracked.onFailed();
    tracked.onRefused(false);
    claim = queue.tryTake(request);
  }
  const permit = claim && new PermitClass(queue, claim);
  if (permit !== undefined) tracked?.onGranted(permit);
  return permit;
}

/**
 * Waits for permits, and wraps them in an instance of `PermitClass`.
 *
 * @throws InvalidArgumentError, AbortedError; (rejects) DeadlockError, TimedOutError, AbortedError.
 */
export function acquire<P extends Permit>(
  queue: PermitQueue,
  request: ClaimRequest,
  options: WaitOptions | undefined,
  PermitClass: PermitType<P>,
): Promise<P> {
  if (options !== undefined) {
    timeoutOf(options);
    checkSignal(options, queue.store.name);
  }
  const caller = currentFlow();
  const flow = newFlow(queue.id);
  const claim = queue.tryTake(request);
  const executor: Executor<P> = (resolve, reject) => {
    if (claim !== undefined) resolve(granted(PermitClass, queue, claim, flow));
    else
      wait(queue, request, options, flow, caller).then(
        later => resolve(granted(PermitClass, queue, later, flow)),
        reject,
      );
  };
  const tracked = trackAcquisition(queue);
  if (tracked === undefined) return new FlowPromise<P>(executor).enter(flow);
  if (claim === undefined) tracked.onRefused(true);
  return tracked.watch(executor, watched => new FlowPromise<P>(watched).enter(flow));
}

function granted<P extends Permit>(PermitClass: PermitType<P>, queue: PermitQueue, claim: Claim, flow: Flow): P {
  flow.permits = claim.permits;
  return new PermitClass(queue, claim, flow);
}

async function wait(
  queue: PermitQueue,
  request: ClaimRequest,
  options: WaitOptions | undefined,
  flow: Flow,
  caller: Flow | undefined,
): Promise<Claim> {
  try {
    const isOwner = permitsIn(caller, queue.id) + request.permits > request.limit;
    return await (isOwner ? waitAsHolder(queue, request, options, caller) : queue.take(request, options));
  } catch (error) {
    flow.ended = true;
    throw error;
  }
}

/**
 * Waits for permits on behalf of a caller that already holds some. That is not always a deadlock: a caller that doesn't
 * await this call can still release its permits. So it fails only if they are still held after `DEADLOCK_MS`.
 */
async function waitAsHolder(
  queue: PermitQueue,
  request: ClaimRequest,
  options: WaitOptions | undefined,
  caller: Flow | undefined,
): Promise<Claim> {
  const controller = new AbortController();
  /** Builds the deadlock error, or returns undefined if the caller has released enough permits by now. */
  const failureOf = (Failure: typeof DeadlockError | typeof TimedOutError) => {
    const held = permitsIn(caller, queue.id);
    if (held + request.permits <= request.limit) return undefined;
    return new Failure(deadlockMessage(queue, request, held), { store: queue.store.name }, ADVICE);
  };
  let failure: Error | undefined;
  const timer = startTimeout(() => {
    failure = failureOf(DeadlockError);
    if (failure !== undefined) controller.abort();
  }, DEADLOCK_MS);
  const callerSignal = options?.signal;
  const signal = callerSignal ? AbortSignal.any([callerSignal, controller.signal]) : controller.signal;
  try {
    return await queue.take(request, { ...options, signal });
  } catch (error) {
    if (error instanceof TimedOutError) failure ??= failureOf(TimedOutError);
    throw failure ?? error;
  } finally {
    timer.cancel();
  }
}

function deadlockMessage(queue: PermitQueue, { permits, limit }: ClaimRequest, held: number): string {
  return limit === 1
    ? `this code already holds ${queue.title}, and would wait for itself`
    : `this code holds ${held} of the ${limit} permits of ${queue.title}, and would wait for itself to get ${permits} more`;
}
