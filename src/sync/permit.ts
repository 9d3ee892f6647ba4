import { refuseNew } from "../base/arguments.ts";
import { startTimeout } from "../base/clock.ts";
import { DeadlockError, TimedOutError } from "../base/errors.ts";
import type { Claim, ClaimRequest } from "../store/shared/claims.ts";
import { checkSignal, timeoutOf, type WaitOptions } from "../store/wait/wait-options.ts";
import { type Flow, FlowPromise, flowHere, newFlow, permitsIn } from "./flow.ts";
import type { PermitQueue } from "./permit-queue.ts";

/** After so long, an owner that asks for its own permits is taken to wait for itself. */
const DEADLOCK_MS = 1000;
const ADVICE = "Acquire it once, and release it before you acquire it again.";

/**
 * Permits of a lock or semaphore. They are free again after `release`, at the end of the block with `using`, and when the thread or process
 * ends in any way. They stay if the program only drops this object.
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
  /** Greater than the token of every earlier owner. A service that remembers the greatest one can refuse a late request of a former owner. */
  readonly token: number;
  readonly #queue: PermitQueue;
  readonly #claim: Claim;
  readonly #flow: Flow | undefined;
  #released = false;

  /** @internal */
  constructor(queue: PermitQueue, claim: Claim, flow?: Flow) {
    if (typeof claim !== "object") refuseNew('call Lock.acquire(store, "migrate")');
    this.name = queue.name;
    this.token = claim.token;
    this.#queue = queue;
    this.#claim = claim;
    this.#flow = flow;
  }

  /**
   * False after `release`, and if the permits were lost: the store was closed or destroyed. Only then may another process have them.
   *
   * @example `if (!lock.held) throw new Error("The lock was lost.");`
   */
  get held(): boolean {
    return !this.#released && this.#claim.claims.holds(this.#claim.row);
  }

  /**
   * Returns the permits. A second call does nothing.
   *
   * @example `lock.release();`
   */
  release(): void {
    if (this.#released) return;
    this.#released = true;
    if (this.#flow !== undefined) this.#flow.ended = true;
    this.#queue.give(this.#claim);
  }

  [Symbol.dispose](): void {
    this.release();
  }
}

type PermitType<P extends Permit> = new (queue: PermitQueue, claim: Claim, flow: Flow) => P;

/**
 * Waits for permits. `make` makes the result.
 *
 * @throws InvalidArgumentError, AbortedError; (rejects) DeadlockError, TimedOutError, AbortedError.
 */
export function acquire<P extends Permit>(
  queue: PermitQueue,
  request: ClaimRequest,
  options: WaitOptions | undefined,
  make: PermitType<P>,
): Promise<P> {
  if (options !== undefined) {
    timeoutOf(options);
    checkSignal(options, queue.store.name);
  }
  const caller = flowHere();
  const flow = newFlow(queue.id);
  const claim = queue.tryTake(request);
  const executor = (resolve: (permit: P) => void, reject: (error: unknown) => void) => {
    if (claim !== undefined) resolve(granted(make, queue, claim, flow));
    else wait(queue, request, options, flow, caller).then(later => resolve(granted(make, queue, later, flow)), reject);
  };
  return new FlowPromise<P>(executor).enter(flow);
}

function granted<P extends Permit>(make: PermitType<P>, queue: PermitQueue, claim: Claim, flow: Flow): P {
  flow.permits = claim.permits;
  return new make(queue, claim, flow);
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
    return await (isOwner ? waitForItself(queue, request, options, caller) : queue.take(request, options));
  } catch (error) {
    flow.ended = true;
    throw error;
  }
}

/**
 * Waits as an owner. It may return its permits meanwhile, if it does not await this call. Nobody can know that, so the call fails only if the owner
 * still has them after a while.
 */
async function waitForItself(
  queue: PermitQueue,
  request: ClaimRequest,
  options: WaitOptions | undefined,
  caller: Flow | undefined,
): Promise<Claim> {
  const controller = new AbortController();
  /** Undefined: it has returned its permits. */
  const failureOf = (Failure: typeof DeadlockError | typeof TimedOutError) => {
    const here = permitsIn(caller, queue.id);
    if (here + request.permits <= request.limit) return undefined;
    return new Failure(owned(queue, request, here), { store: queue.store.name }, ADVICE);
  };
  let failure: Error | undefined;
  const timer = startTimeout(() => {
    failure = failureOf(DeadlockError);
    if (failure !== undefined) controller.abort();
  }, DEADLOCK_MS);
  const given = options?.signal;
  const signal = given ? AbortSignal.any([given, controller.signal]) : controller.signal;
  try {
    return await queue.take(request, { ...options, signal });
  } catch (error) {
    if (error instanceof TimedOutError) failure ??= failureOf(TimedOutError);
    throw failure ?? error;
  } finally {
    timer.cancel();
  }
}

/** Describes the permits of code that asks for more. */
function owned(queue: PermitQueue, { permits, limit }: ClaimRequest, here: number): string {
  return limit === 1
    ? `this code has ${queue.title} already, and would wait for itself`
    : `this code has ${here} of the ${limit} permits of ${queue.title}, and would wait for itself to get ${permits} more`;
}
