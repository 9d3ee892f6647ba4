import { isRef, type ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { wordsOf } from "../protocol/ref-words.ts";

/** Calls `prepare` before `store.getSync` blocks this thread. It gets the promised results that are not there yet. */
export function beforeBlocking(store: Store, prepare: (missing: readonly ObjectRef[]) => void): void {
  const getSync = store.getSync.bind(store) as (...args: unknown[]) => unknown;
  store.getSync = ((target: unknown, ...rest: unknown[]) => {
    const refs = [target].flat().filter(isRef);
    const missing = refs.filter(ref => store.internals.node.isPromised(wordsOf(ref)));
    if (missing.length > 0) prepare(missing);
    return getSync(target, ...rest);
  }) as Store["getSync"];
}
