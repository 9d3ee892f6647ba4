import { addon, type External } from "./addon.node.ts";
import type { Weak } from "./collector.ts";

type Collect = (options?: { type: "minor" }) => void;

const MINOR = { type: "minor" } as const;

let exposed: Collect | undefined;

/** The flag gives `gc` to contexts that are created while it is set. */
function exposeCollector(): Collect {
  const v8 = process.getBuiltinModule("node:v8");
  const find = (): Collect | undefined => process.getBuiltinModule("node:vm").runInNewContext("globalThis.gc");
  let found = find();
  // Flags belong to the process, so another thread may have cleared it again.
  while (found === undefined) {
    v8.setFlagsFromString("--expose-gc");
    found = find();
    v8.setFlagsFromString("--no-expose-gc");
  }
  return found;
}

export const IS_DELAYED_BY_VIEWS: boolean = false;

export function heapSize(): number {
  return process.getBuiltinModule("node:v8").getHeapStatistics().used_heap_size;
}

/** V8's compiler holds no arguments of calls. */
export function awaitCompiler(): void {}

// V8 frees the buffers on another thread, which the next collection waits for. So each is followed by a young one.

export function collectYoung(): void {
  exposed ??= exposeCollector();
  exposed(MINOR);
  exposed(MINOR);
}

export function collectAll(): void {
  exposed ??= exposeCollector();
  exposed();
  exposed(MINOR);
}

/** V8 keeps the target of a WeakRef until the event loop turns, but not that of a Node-API reference. */
class NativeWeakRef<T extends object> implements Weak<T> {
  readonly #reference: External;

  constructor(target: T) {
    this.#reference = addon.weakRef(target);
  }

  deref(): T | undefined {
    return addon.deref(this.#reference) as T | undefined;
  }
}

/** Needs the core. */
export function weakRef<T extends object>(target: T): Weak<T> {
  return new NativeWeakRef(target);
}
