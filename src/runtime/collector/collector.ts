/** The garbage collector. Only src/gc may force a collection. */
import { edenGC, releaseWeakRefs } from "bun:jsc";

export { heapSize } from "bun:jsc";

/** Whether the collector waits longer when more shared memory is mapped, because it counts that as heap. */
export const IS_DELAYED_BY_VIEWS: boolean = true;

/** Whether a young collection clears the WeakRefs of young objects. */
export const YOUNG_CLEARS_WEAK_REFS: boolean = true;

/** Whether storing a new object in an old array takes a call each time, and not only once per array and collection. */
export const RECORDS_EACH_STORE: boolean = false;

/** Like `collectAll`, for recently allocated objects only. */
export function collectYoung(): void {
  edenGC();
}

/** Returns after the deallocators of all unreachable buffers have run. */
export function collectAll(): void {
  Bun.gc(true);
}

/** Lets the engine collect the targets of WeakRefs that were used since the event loop last turned. */
export function releaseKeptObjects(): void {
  releaseWeakRefs();
}

export interface Weak<T extends object> {
  deref(): T | undefined;
}

/** Like a WeakRef, but a forced collection can clear it even if it was used in the current turn of the event loop. */
export function weakRef<T extends object>(target: T): Weak<T> {
  return new WeakRef(target);
}
