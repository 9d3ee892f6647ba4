import { isRef, type ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { wordsOf } from "../protocol/ref-words.ts";

/** Patches `store.getSync` to call `prepare` with the still pending results before it blocks the thread. */
export function beforeBlocking(store: Store, prepare: (missing: readonly ObjectRef[]) => void): void {
  const getSync = store.getSync.bind(store) as (...args: unknown[]) => unknown;
  store.getSync = ((target: unknown, ...rest: unknown[]) => {
    const refs = [target].flat().filter(isRef);
    const missing = refs.filter(ref => store.internals.node.isPromised(wordsOf(ref)));
    if (missing.length > 0) prepare(missing);
    return getSync(target, ...rest);
  }) as Store["getSync"];
}
