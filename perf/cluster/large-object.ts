import type { ObjectRef, Store } from "../../src/index.ts";

const PAGE = 1 << 20;

/** Creates a large object without filling it. One byte per MiB is set to `round`, so that readers can verify it. */
export function largeObject(store: Store, bytes: number, round: number): ObjectRef<Uint8Array> {
  const draft = store.allocateUnsafe(Uint8Array, bytes);
  for (let at = round; at < bytes; at += PAGE) draft.view[at] = round;
  return draft.seal();
}

/** Verifies an object created by `largeObject`. @throws if the size or the round's marker bytes are wrong */
export function checkLargeObject(value: Uint8Array, bytes: number, round: number): void {
  if (value.length !== bytes) throw new Error(`${value.length} bytes arrived instead of ${bytes}`);
  for (let at = round; at < bytes; at += PAGE) if (value[at] !== round) throw new Error(`byte ${at} is wrong`);
}

/** Frees objects on several nodes, so that the next round reuses the same memory. */
export function freeEverywhere(refs: readonly (readonly [Store, ObjectRef])[]): void {
  for (const [store, ref] of refs) {
    try {
      store.free(ref);
    } catch {
      // Another node has freed it already.
    }
  }
}
