// Lists the modules that this thread has loaded, without loading or running any. Canary:
// spec/codec/automatic/modules.spec.ts.

import { createRequire } from "node:module";
import { isAbsolute } from "node:path";
import { isModuleNamespaceObject } from "node:util/types";
import type { Loader } from "../process/process.ts";

// bun-ignore TS100096: it loads only modules that are loaded already.
const load = createRequire(import.meta.path);

/** What a module exports so far. */
export interface ModuleState {
  /** Its namespace, or its `module.exports`. */
  readonly exports: unknown;
  /** False if it may still add exports. */
  readonly isComplete: boolean;
}

/** Whether an ES module is listed only once it has finished, including its top-level await. */
export const HIDES_RUNNING_MODULES: boolean = true;

/** Explains why ES modules can't be listed at all, if that is so. */
export function listingFailure(): string | undefined {
  return undefined;
}

/** Returns a key for each module. */
export function loadedModules(): string[] {
  return Reflect.ownKeys(load.cache) as string[];
}

/** Returns undefined for a module that is not a file. */
export function fileOf(key: string): string | undefined {
  return isAbsolute(key) ? key.replace(/\?[^/?]*$/, "") : undefined;
}

/** Returns the key that a file has, or will have, if it is loaded in this way. */
export function keyOf(file: string, _loader: Loader): string {
  return file;
}

/** Returns undefined if the module has been unloaded, or has not started. */
export function stateOf(key: string): ModuleState | undefined {
  // bun-ignore TS100093: a compiled program has no automatic names.
  if (!(key in load.cache)) return undefined;
  // If an ES module is first read from the cache, later calls of `require` return it without `__esModule`.
  // bun-ignore TS100064: the module is loaded already.
  const exports: unknown = load(key);
  return { exports, isComplete: isModuleNamespaceObject(exports) || load.cache[key]?.loaded !== false };
}

/** Like `stateOf(key)?.exports`, but faster. Only for a key that `stateOf` has seen. */
export function currentExports(key: string): unknown {
  return load.cache[key]?.exports;
}
