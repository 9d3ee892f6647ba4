// Tracks which locks the running async code holds, so that acquiring one twice throws a DeadlockError instead of
// hanging. `using lock = await Lock.acquire(...)` has no callback to pass to `AsyncLocalStorage.run`, and a plain
// `enterWith` would leak the context into the callers of the awaiting function.
//
// The workaround relies on an undocumented order in JavaScriptCore: `await` first saves the async context for its
// continuation, and then reads the promise's `constructor`. A getter there detects the `await` and restores the
// callers' context. Canary: spec/runtime/await-flow.spec.ts.

import { AsyncLocalStorage } from "node:async_hooks";

/** One `acquire` call. The code after its `await`, and everything that code starts, runs in this flow. */
export interface Flow {
  /** The enclosing flow. */
  outer: Flow | undefined;
  /** The flow that was current before this call. It becomes current again when the function suspends at `await`. */
  previous: Flow | undefined;
  /** Identifies the lock or semaphore. */
  readonly id: string;
  /** The number of permits granted; 0 while waiting. */
  permits: number;
  /** True once the call has failed or its permits were released. */
  ended: boolean;
  /** True if the caller awaited the `acquire` call in the same synchronous run that made it. */
  isAwaited: boolean;
  /** The value of `tick` when the call was made. */
  readonly tick: number;
}

const current = new AsyncLocalStorage<Flow | undefined>();

/** Keep the original function, because the application may replace the global later. */
const { queueMicrotask } = globalThis;

/** Identifies the current synchronous run of code. Incremented by a microtask after each run that created a flow. */
let tick = 0;
let isTickScheduled = false;

function currentTick(): number {
  if (!isTickScheduled) {
    isTickScheduled = true;
    queueMicrotask(() => {
      isTickScheduled = false;
      tick++;
    });
  }
  return tick;
}

export function newFlow(id: string): Flow {
  return { outer: undefined, previous: undefined, id, permits: 0, ended: false, isAwaited: false, tick: currentTick() };
}

function innermostLive(flow: Flow | undefined): Flow | undefined {
  let found = flow;
  while (found !== undefined && (found.ended || (!found.isAwaited && found.tick !== tick))) found = found.outer;
  return found;
}

/** Returns the flow of the running code. */
export function currentFlow(): Flow | undefined {
  return current.getStore();
}

/** Returns how many permits of the lock or semaphore `id` are held by a flow and its enclosing flows. */
export function permitsIn(innermost: Flow | undefined, id: string): number {
  let count = 0;
  for (let flow = innermostLive(innermost); flow !== undefined; flow = innermostLive(flow.outer)) {
    // If the call wasn't awaited, other code may own the permits and release them while this code waits.
    if (flow.id === id && flow.isAwaited) count += flow.permits;
  }
  return count;
}

/** Used as a computed key, because a class can't declare a getter that is literally named `constructor`. */
const CONSTRUCTOR = "constructor";

/** A promise that makes its flow current only for the code that awaits it. */
export class FlowPromise<T> extends Promise<T> {
  #flow: Flow | undefined;

  /** Makes `flow` the current flow. */
  enter(flow: Flow): this {
    this.#flow = flow;
    const active = current.getStore();
    flow.outer = innermostLive(active);
    // Unlink ended flows. Hand-over-hand locking in a loop would otherwise grow the chain without bound.
    for (let each = flow.outer; each !== undefined; each = each.outer) each.outer = innermostLive(each.outer);
    // Remember which flow `onAwait` must restore. Skip the flow of an earlier `acquire` call that wasn't awaited.
    flow.previous = active === undefined || active.isAwaited ? active : active.previous;
    current.enterWith(flow);
    return this;
  }

  override get [CONSTRUCTOR]() {
    // An inspector may call this getter on the prototype, which has no private fields.
    if (#flow in this && this.#flow !== undefined) {
      onAwait(this.#flow);
      this.#flow = undefined;
    }
    return Promise;
  }
}

/** Handles an `await` of an `acquire` call. If the awaiting code made that call, restores the flow for its callers. */
function onAwait(flow: Flow): void {
  if (flow.tick !== tick) return;
  // Find this flow among the enclosing ones. The code may have made other `acquire` calls without awaiting them.
  let found = current.getStore();
  while (found !== undefined && found !== flow && !found.isAwaited) found = found.outer;
  if (found !== flow) return;
  flow.isAwaited = true;
  current.enterWith(flow.previous);
  flow.previous = undefined;
}
