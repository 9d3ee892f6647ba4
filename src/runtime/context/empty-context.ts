// Runs code without any AsyncLocalStorage value. There is no API for that: `exit` clears one storage, and `snapshot`
// needs a context that is already empty. A module's top-level context is not empty if a preload has called `enterWith`,
// or if the module was loaded with `require` during a request.

import { AsyncLocalStorage } from "node:async_hooks";
import { realClock } from "../time/real-clock.ts";
import { callWithoutContext } from "./no-context.ts";

let enter = AsyncLocalStorage.snapshot();
let found: Promise<void> | undefined;

/** Calls `work` in an empty context. Until `findEmptyContext` resolves, uses the context this module was loaded in. */
export function inEmptyContext<T>(work: () => T): T {
  return enter(work);
}

/** Resolves in the next turn of the event loop, because `enterWith` affects the rest of the current one. */
export function findEmptyContext(): Promise<void> {
  found ??= new Promise(resolve =>
    realClock.inNextTurn(() =>
      callWithoutContext(() => {
        enter = AsyncLocalStorage.snapshot();
      }).then(resolve),
    ),
  );
  return found;
}
