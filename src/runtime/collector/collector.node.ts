import { addon } from "../core/addon.node.ts";
import type { Pointer } from "../core/ffi.ts";
import type { Weak } from "./collector.ts";
import { privateQueue } from "./microtasks.node.ts";

type Collect = (options?: { type: "minor" }) => void;

const MINOR = { type: "minor" } as const;

let exposed: Collect | undefined;

/** Finds `gc` as the first enumerable global function of a new context, because `--expose-gc-as` can rename it. */
const FIND_COLLECTOR = 'Object.values(globalThis).find(value => typeof value === "function")';
const MAX_ATTEMPTS = 100;

/** Obtains V8's `gc` function. `--expose-gc` adds it to any context that is created while the flag is set. */
function exposeCollector(): Collect {
  const v8 = process.getBuiltinModule("node:v8");
  const find = (): Collect | undefined => process.getBuiltinModule("node:vm").runInNewContext(FIND_COLLECTOR);
  let found = find();
  // Flags belong to the process, so another thread may have cleared it again.
  for (let attempt = 0; found === undefined; attempt++) {
    if (attempt === MAX_ATTEMPTS)
      throw new Error("plasmid-store cannot get V8's garbage collector: start Node.js with --expose-gc");
    v8.setFlagsFromString("--expose-gc");
    found = find();
    v8.setFlagsFromString("--no-expose-gc");
  }
  return found;
}

export const IS_DELAYED_BY_VIEWS: boolean = false;
export const YOUNG_CLEARS_WEAK_REFS: boolean = false;
export const RECORDS_EACH_STORE: boolean = true;

export function heapSize(): number {
  return process.getBuiltinModule("node:v8").getHeapStatistics().used_heap_size;
}

/** Longer than a busy machine takes to schedule a thread. */
const SWEEP_TIMEOUT_MS = 20;

// V8 releases the buffers on another thread. The next collection waits for that, but it also promotes every live view,
// which only a full collection can then release. So wait for a marker instead: V8 releases the newest buffer last.
export function collectYoung(): void {
  exposed ??= exposeCollector();
  const marker = addon.createGarbage?.();
  exposed(MINOR);
  if (marker === undefined || addon.awaitRelease!(marker, SWEEP_TIMEOUT_MS) === 0) exposed(MINOR);
}

/** V8 clears the targets of WeakRefs after it has run any queue of microtasks. */
export function releaseKeptObjects(): void {
  privateQueue().run();
}

export function collectAll(): void {
  if (addon.core === undefined) releaseKeptObjects();
  exposed ??= exposeCollector();
  exposed();
  exposed(MINOR);
}

/** V8 keeps the target of a WeakRef until the event loop turns, but not that of a Node-API reference. */
class NativeWeakRef implements Weak<object> {
  #reference: Pointer | undefined;

  constructor(target: object) {
    this.#reference = addon.weakRef(target);
  }

  deref(): object | undefined {
    if (this.#reference === undefined) return undefined;
    const target = addon.deref(this.#reference);
    if (target === undefined) {
      addon.deleteRef(this.#reference);
      this.#reference = undefined;
    }
    return target;
  }
}

// A finalizer would delete no reference during a synchronous loop. So each target has one reference, and those of
// collected targets are deleted whenever the list has doubled.
const MIN_SWEPT = 1024;
const byTarget = new WeakMap<object, NativeWeakRef>();
let references: NativeWeakRef[] = [];
let sweepAt = MIN_SWEPT;

export function weakRef<T extends object>(target: T): Weak<T> {
  if (addon.core === undefined) return new WeakRef(target);
  let weak = byTarget.get(target);
  if (weak === undefined) {
    weak = new NativeWeakRef(target);
    byTarget.set(target, weak);
    if (references.push(weak) >= sweepAt) {
      references = references.filter(each => each.deref() !== undefined);
      sweepAt = Math.max(MIN_SWEPT, 2 * references.length);
    }
  }
  return weak as Weak<T>;
}
