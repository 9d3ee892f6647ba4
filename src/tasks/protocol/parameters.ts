import { StoreDestroyedError } from "../../base/errors.ts";
import { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { wordsOf } from "./ref-words.ts";

/** Replaces the arguments that are refs with their values. Nested refs stay refs. The signal aborts the wait. */
export async function resolveParameters(
  store: Store,
  given: readonly unknown[],
  cancellation?: { readonly signal: AbortSignal },
): Promise<never[]> {
  // The signal is created lazily, so access it only for arguments that are refs.
  const get = (ref: ObjectRef) => store.get(ref, cancellation && { signal: cancellation.signal });
  const values = await Promise.all(given.map(one => (one instanceof ObjectRef ? get(one) : one)));
  return values as never[];
}

/** Returns the arguments that are refs to pending results. */
export function futureRefs(store: Store, given: readonly unknown[]): ObjectRef[] {
  return given.filter(one => one instanceof ObjectRef && store.internals.node.isPromised(wordsOf(one))) as ObjectRef[];
}

/** Waits until all pending arguments are ready, without reading them. The signal aborts the wait. */
export async function awaitParameters(store: Store, given: readonly unknown[], signal: AbortSignal): Promise<void> {
  const open = futureRefs(store, given);
  if (open.length > 0) await store.wait(open, { signal });
}

/** Frees a call's argument list. Left to eviction, it would keep the objects that it refers to alive. */
export function freeParameters(store: Store, args: ObjectRef): void {
  try {
    if (!store.closed) store.free(args);
  } catch (error) {
    // Closing a pool must succeed even if its store was destroyed.
    if (!(error instanceof StoreDestroyedError)) throw error;
  }
}
