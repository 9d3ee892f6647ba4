import { StoreDestroyedError } from "../../base/errors.ts";
import { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { wordsOf } from "./ref-words.ts";

/** The parameters as the function gets them: the objects of those that are refs. Refs inside of a parameter stay refs. The signal ends the wait. */
export async function resolveParameters(
  store: Store,
  given: readonly unknown[],
  cancellation?: { readonly signal: AbortSignal },
): Promise<never[]> {
  // Most parameters are no refs, and then nobody needs the signal.
  const get = (ref: ObjectRef) => store.get(ref, cancellation && { signal: cancellation.signal });
  const values = await Promise.all(given.map(one => (one instanceof ObjectRef ? get(one) : one)));
  return values as never[];
}

/** Returns the parameters that are future results. */
export function futureRefs(store: Store, given: readonly unknown[]): ObjectRef[] {
  return given.filter(one => one instanceof ObjectRef && store.internals.node.isPromised(wordsOf(one))) as ObjectRef[];
}

/** Waits for the parameters that are future results, without reading them. The signal ends the wait. */
export async function awaitParameters(store: Store, given: readonly unknown[], signal: AbortSignal): Promise<void> {
  const open = futureRefs(store, given);
  if (open.length > 0) await store.wait(open, { signal });
}

/** Frees the list of a call's parameters. Nobody else has it, and as cache it would keep the refs in it. */
export function freeParameters(store: Store, args: ObjectRef): void {
  try {
    if (!store.closed) store.free(args);
  } catch (error) {
    // A pool must be able to close.
    if (!(error instanceof StoreDestroyedError)) throw error;
  }
}
