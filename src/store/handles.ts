/** The handle of a channel, a cache or another shared structure travels between a pool's processes as its address. */

import type { Destination } from "../codec/wire/parts.ts";
import type { Store } from "./store.ts";

/** The classes whose instances are handles, each with the subpath that exports it. */
export const HANDLE_MODULES = {
  Cache: "cache",
  Channel: "channel",
  Counter: "sync",
  RateLimiter: "sync",
  Semaphore: "sync",
};

export type HandleKind = keyof typeof HANDLE_MODULES;

/** For each of those classes that is loaded, opens a handle from the `args` that `reduceHandle` got. */
export const handleOpeners = new Map<HandleKind, (store: Store, ...args: never[]) => object>();

/** Set by the layer of tasks. It returns a `REDUCE` result. */
export const handleReducer: { reduce?: (kind: HandleKind, store: Store, args: unknown[]) => unknown[] } = {};

/** Implements `REDUCE_FOR_STORE`. A handle is only valid while its store exists, so other messages and stores refuse it. */
export function reduceHandle(to: Destination | null, kind: HandleKind, store: Store, ...args: unknown[]): unknown[] {
  return to?.isOfPool && handleReducer.reduce ? handleReducer.reduce(kind, store, args) : refuseHandle(kind);
}

/** Implements `REDUCE`. */
export function refuseHandle(kind: HandleKind): never {
  throw new TypeError(`a ${kind} can only travel through a pool's store, so send its name, and open it again`);
}
