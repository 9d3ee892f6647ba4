import { ObjectLostError, type StoreError } from "../base/errors.ts";
import { Code } from "../native/code.ts";
import { Home } from "../native/layout.ts";
import type { Segment } from "../native/segment.ts";
import { idText, isRefText, ObjectRef, parsedOriginOf, type RefHome, watcherOf } from "../object/ref.ts";

/** Identifies an object: a ref, an exported ref string, or a name. */
export type Target<T = unknown> = ObjectRef<T> | string;

/** The value type of a target, or the value types of a list of targets. */
export type ValueOf<R> =
  R extends ObjectRef<infer T>
    ? T
    : R extends string
      ? unknown
      : R extends object
        ? { -readonly [K in keyof R]: ValueOf<R[K]> }
        : R;

/**
 * Converts a ref string to a ref, and returns other targets unchanged. Without `home` (a store), the ref retains its
 * object once it is used. With `home`, it does so only if the string names a cluster node.
 */
export function targetOf(target: Target, home: RefHome | null = null): Target {
  if (typeof target !== "string" || !isRefText(target)) return target;
  const ref = ObjectRef.parse(target);
  if (parsedOriginOf(ref) === undefined) ref.home = home;
  return ref;
}

export function areRefs(targets: readonly Target[]): targets is readonly ObjectRef[] {
  for (let i = 0; i < targets.length; i++) if (typeof targets[i] === "string") return false;
  return true;
}

/** Passes a `get` through the watcher of its targets, if they have one. */
export function watched<T>(targets: readonly unknown[], read: Promise<T>): Promise<T> {
  return watcherOf(targets) === undefined ? read : read.catch(error => Promise.reject(failedWait(targets, error)));
}

/** Reports a failed wait to the watcher of its targets, and returns its error. */
export function failedWait(targets: readonly unknown[], error: unknown): unknown {
  watcherOf(targets)?.onFailedWait(targets, error);
  return error;
}

/** Interprets user input as a ref string or a name. */
export function parseTarget(store: { parse(text: string): ObjectRef }, text: string): Target {
  return isRefText(text) ? store.parse(text) : text;
}

/** Formats a target for error messages. */
export function formatTarget(target: Target): string {
  return typeof target === "string" ? JSON.stringify(target) : String(target);
}

/** Builds the error for a failed call on a target. `detailed` appends the core's detail message. */
export function targetFailure(segment: Segment, code: number, target: Target, detailed?: boolean): StoreError {
  const object = formatTarget(target);
  const home = typeof target === "string" ? null : target.home;
  const remoteError = code === Code.LOST && typeof target !== "string" ? remoteLossError(segment, target) : undefined;
  if (remoteError !== undefined) return remoteError;
  if (code === Code.LOST && typeof target !== "string" && wasPromised(segment, target)) {
    const what = "the process that was to create the object has exited";
    const advice = "A task does not outlive its pool, nor its server unless it is idempotent. Submit the task again.";
    return new ObjectLostError(what, { store: segment.name, object }, advice);
  }
  if (code !== Code.LOST || home === null || home.closed || home.name === segment.name)
    return segment.failure(code, object, detailed);
  const what = `the ref belongs to store "${home.name}", which is open here`;
  return new ObjectLostError(what, { store: segment.name, object }, "Use it with that store.");
}

/** Whether the object is lost because the local process that was to create it exited first. */
function wasPromised(segment: Segment, ref: ObjectRef): boolean {
  const home = new Uint32Array(Home.size / 4);
  return segment.byRef.homeOf(ref, home) === 0 && home.every(word => word === 0);
}

/** Returns the error for a lost object if it came from another node. */
function remoteLossError(segment: Segment, ref: ObjectRef): ObjectLostError | undefined {
  const known = ref.home?.originOf(ref);
  const origin = known?.isHere ? parsedOriginOf(ref) : known;
  if (origin === undefined || (known!.isHere && origin.node === known!.node)) return undefined;
  const object = `plasmid:${idText(ref)}@${origin.slot}/${origin.node}`;
  const what = "the object's node is gone or no longer has it, and no other node has a copy";
  const advice =
    "Put it again. A result is recomputed only if its task is idempotent, and the node that submitted it is alive.";
  return new ObjectLostError(what, { store: segment.name, object }, advice);
}
