import { attempt } from "../../base/attempt.ts";
import { LockTimeoutError, StoreDestroyedError } from "../../base/errors.ts";
import { Code } from "../../native/code.ts";
import type { BareRef } from "../../object/bare-ref.ts";
import type { EncodedCopy } from "../../object/encoded.ts";
import { ObjectRef } from "../../object/ref.ts";
import { type GatedStore, gateOf, inspectorOf, pendingOf, refsOf, storeOfRef } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { TaskCall } from "./task-call.ts";

/** An argument list for a call: the list itself, a copy of it, or its object if it is stored already. */
export type ListSource = readonly unknown[] | EncodedCopy | ObjectRef;

/** Replaces the arguments that are refs with their values. Nested refs stay refs. The signal aborts the wait. */
export async function resolveArguments(
  store: Store,
  args: readonly unknown[],
  cancellation?: { readonly signal: AbortSignal },
): Promise<never[]> {
  // Read `signal` only when an argument is a ref, because the first access allocates an AbortController.
  const get = (ref: ObjectRef) => store.get(ref, cancellation && { signal: cancellation.signal });
  const values = await Promise.all(args.map(arg => (arg instanceof ObjectRef ? get(arg) : arg)));
  return values as never[];
}

/** Whether an object has not been created yet, or is only on another node. */
export function isPending(store: GatedStore, ref: ObjectRef): boolean {
  return !store.closed && pendingOf(store).isPending(ref);
}

/** Reads a result. If pending, waits up to `timeoutMs`, or returns undefined if that is 0. @throws TimedOutError */
export function outcomeOf<T>(
  store: Store,
  ref: ObjectRef<T>,
  timeoutMs = 0,
): { readonly value: T } | { readonly error: unknown } | undefined {
  if (timeoutMs === 0 && isPending(store, ref)) return undefined;
  try {
    return { value: store.getSync(ref, timeoutMs === 0 ? undefined : { timeoutMs }) };
  } catch (error) {
    if (error instanceof LockTimeoutError || isPending(store, ref)) throw error;
    return { error };
  }
}

/** Whether a call cannot run again: its argument list is gone (see `UsedArguments`), or it has yielded a value. */
export function isSpent(store: GatedStore, call: TaskCall): boolean {
  return (!isPending(store, call.args) && !isStored(store, call.args)) || hasYielded(store, call);
}

/** Whether a generator may have delivered a value: its first cell is stored, or another node has announced it. */
export function hasYielded(store: GatedStore, { stream, results }: Pick<TaskCall, "stream" | "results">): boolean {
  if (!stream) return false;
  if (!isPending(store, results[1]!)) return true;
  if (!refsOf(store).isNode) return false;
  // If the store is locked, failing the call is safe, whereas running it again may not be.
  return attempt(() => gateOf(store).tryNow(store => !refsOf(store).originOf(results[1]!)!.isHere)) ?? true;
}

/** Like `Store.contains`, but false if the store is closed or destroyed. */
export function isStored(store: GatedStore, ref: ObjectRef): boolean {
  return !store.closed && pendingOf(store).stateOf(ref) === 0;
}

/** Whether the store that holds an object is closed or destroyed. */
export function isUnusable(store: GatedStore, ref: ObjectRef): boolean {
  return store.closed || pendingOf(store).stateOf(ref) === Code.DESTROYED;
}

/** An object's size with its parts, or 0 if this node does not hold its data or cannot tell now. */
export function bytesHere(store: GatedStore, ref: ObjectRef): number {
  const measure = (store: Store) => {
    const inspector = inspectorOf(store);
    const info = inspector.objectInfo(ref);
    return info?.state === "sealed" || info?.state === "spilled" ? info.bytes + inspector.partBytesOf(info) : 0;
  };
  return attempt(() => gateOf(store).tryNow(measure)) ?? 0;
}

/** Returns the arguments that are refs to pending results. */
export function pendingRefs(store: GatedStore, args: readonly unknown[]): ObjectRef[] {
  return args.filter(arg => arg instanceof ObjectRef && isPending(store, arg)) as ObjectRef[];
}

/** Waits until all pending arguments are ready, without reading them. The signal aborts the wait. */
export async function awaitArguments(store: GatedStore, args: readonly unknown[], signal: AbortSignal): Promise<void> {
  const pending = pendingRefs(store, args);
  if (pending.length > 0) await store.wait(pending, { signal });
}

/** Frees a call's argument list. Left to eviction, it would keep the objects that it refers to alive. */
export function freeArguments(store: GatedStore, args: ObjectRef): void {
  gateOf(store).run(
    store => store.closed || store.free(args),
    error => {
      // Closing a pool must succeed even if its store was destroyed.
      if (!(error instanceof StoreDestroyedError)) throw error;
    },
  );
}

/** Frees a result that no other code has a ref to, and its entry in the object table. */
export function discard(result: BareRef): void {
  const store = storeOfRef(result)!;
  if (store.closed) return;
  // A result is still pending if its call was never submitted.
  if (!pendingOf(store).isPending(result)) freeArguments(store, result);
  refsOf(store).forget(result.token);
}
