// Tells the decoder which values are read for an update, whose function may modify them; see `registry/own-constants.ts`.

import type { AsyncLocalStorage } from "node:async_hooks";

/** The run of an asynchronous function. Its context can outlive it, as in a timer. */
export interface AsyncChange {
  isRunning: boolean;
}

let reads = 0;
let changes = 0;
let asyncChanges: AsyncLocalStorage<AsyncChange> | undefined;

/** Reads the old value of an update. */
export function readForUpdate<T>(read: () => T): T {
  reads++;
  try {
    return read();
  } finally {
    reads--;
  }
}

/** Calls the function of an update, during which collections decode their entries. Pass `run` if it may be asynchronous. */
export function callChange(change: (old: never) => unknown, old: unknown, run?: AsyncChange): unknown {
  if (run !== undefined && typeof old === "object") {
    asyncChanges ??= new (process.getBuiltinModule("node:async_hooks").AsyncLocalStorage)();
    return asyncChanges.run(run, change, old as never);
  }
  changes++;
  try {
    return change(old as never);
  } finally {
    changes--;
  }
}

/** Whether an update gets what is being decoded. Other reads by its function don't count, since caches retain those. */
export function isForUpdate(isEntry: boolean): boolean {
  return reads > 0 || (isEntry && (changes > 0 || asyncChanges?.getStore()?.isRunning === true));
}
