// V8 reads a promise's `constructor` before it saves the async context, so nothing can restore the callers' context
// afterwards. They would seem to hold the lock too. So flows are not tracked, and taking a lock twice waits.
import type { Flow } from "./await-flow.ts";

export function newFlow(id: string): Flow {
  return { outer: undefined, previous: undefined, id, permits: 0, ended: false, isAwaited: false, tick: 0 };
}

export function currentFlow(): Flow | undefined {
  return undefined;
}

export function permitsIn(_innermost: Flow | undefined, _id: string): number {
  return 0;
}

export class FlowPromise<T> extends Promise<T> {
  enter(_flow: Flow): this {
    return this;
  }
}
