import { attempt } from "../../base/attempt.ts";
import { LockTimeoutError, StoreDestroyedError } from "../../base/errors.ts";
import { EncodeError, isStoredError } from "../../codec/wire/errors.ts";
import { Code } from "../../native/code.ts";
import type { BareRef } from "../../object/bare-ref.ts";
import type { EncodedCopy } from "../../object/encoded.ts";
import { InlineRef } from "../../object/inline-ref.ts";
import { holdRefs, ObjectRef, weakCopyOf } from "../../object/ref.ts";
import {
  attachmentOf,
  type GatedStore,
  gateOf,
  inspectorOf,
  pendingOf,
  refsOf,
  storeOfRef,
  valuesOf,
} from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { OVERFLOWS } from "../../store/wait/wait-options.ts";
import { ARGUMENT_SPACE_TIMEOUT_MS } from "../timeouts.ts";
import type { TaskCall } from "./task-call.ts";

/** An encoded failure is longer than this, and has `failedTask` in this prefix. */
const HEAD_BYTES = 64;

/** An argument list for a call: the list itself, a copy of it, or its object if it is stored already. */
export type ListSource = readonly unknown[] | EncodedCopy | ObjectRef;

/** The options of a put of arguments. Many puts share them, because creating them would slow down every small call. */
export class ArgumentsWait {
  readonly controller = new AbortController();
  readonly signal = this.controller.signal;
  readonly timeout = ARGUMENT_SPACE_TIMEOUT_MS;
  readonly [OVERFLOWS] = true;

  constructor(readonly isBare = false) {}
}

/** Stores the arguments of a call or an actor's constructor, waiting for space if needed. */
export function putArguments(store: Store, args: unknown, wait = new ArgumentsWait()): ObjectRef | Promise<ObjectRef> {
  return valuesOf(store).writer.putWhenFits(args, wait);
}

/** Reads an argument list or a result. Returns a promise only if that takes the store, or the import of a class. */
export function readValue(store: Store, ref: ObjectRef): unknown {
  if (!(ref instanceof InlineRef) || store.closed) return store.get(ref);
  const { codec } = valuesOf(store);
  try {
    return codec.decodeInline(ref.encoded);
  } catch (error) {
    return attachmentOf(store).pendingReads.retry(error, [], undefined, async () => readValue(store, ref));
  }
}

/** If `error` says that an element of a list cannot be encoded, returns the position of that element. */
export function positionOf(error: unknown): number | undefined {
  const digits = error instanceof EncodeError ? /^\$\[(\d+)\]/.exec(error.path)?.[1] : undefined;
  return digits === undefined ? undefined : Number(digits);
}

/** Holds the refs at any depth of arguments that are stored only later. An encoding error is left until then. */
export function holdArguments(store: Store, args: readonly unknown[]): Disposable {
  const refsIn = () => valuesOf(store).codec.encoder.withEncoded(args, ({ references }) => references);
  return holdRefs((args.length > 0 && attempt(refsIn)) || []);
}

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

/** Like `isPending`, but false for an object that exists on another node. */
export function isUnfinished(store: Store, ref: ObjectRef): boolean {
  if (!isPending(store, ref)) return false;
  const origin = refsOf(store).originOf(ref);
  return origin === undefined || origin.isHere === true;
}

/** Reads a result. If pending, waits up to `timeoutMs`, or returns undefined if that is 0. @throws TimedOutError */
export function outcomeOf<T>(
  store: Store,
  ref: ObjectRef<T>,
  timeoutMs = 0,
): { readonly value: T } | { readonly error: unknown } | undefined {
  if (timeoutMs === 0 && isPending(store, ref)) return undefined;
  try {
    // The ref may be the application's own, whose watcher must not take this for one of its reads.
    const copy = ref.watcher === null ? ref : (weakCopyOf(ref, ref.home) as ObjectRef<T>);
    return { value: store.getSync(copy, timeoutMs === 0 ? undefined : { timeout: timeoutMs }) };
  } catch (error) {
    if (error instanceof LockTimeoutError || isPending(store, ref)) throw error;
    return { error };
  }
}

/** The error of a failed call's result. Returns undefined for other objects, as a rule without decoding them. */
export function errorIn(store: Store, ref: ObjectRef): unknown {
  if (store.closed || !inspectorOf(store).headOf(ref, HEAD_BYTES).includes("failedTask")) return undefined;
  try {
    return void store.peek(ref);
  } catch (error) {
    return isStoredError(error) ? error : undefined;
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
  return !store.closed && (ref instanceof InlineRef || pendingOf(store).stateOf(ref) === 0);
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

/** Frees a call's argument list. It would otherwise keep the objects that it refers to alive until a collection. */
export function freeArguments(store: GatedStore, args: ObjectRef): void {
  if (args instanceof InlineRef) return;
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
