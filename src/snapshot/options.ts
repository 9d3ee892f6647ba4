import { fileURLToPath } from "node:url";
import { checkFunction, checkOptions, showValue } from "../base/arguments.ts";
import { InvalidArgumentError, StoreClosedError } from "../base/errors.ts";
import { STORE_OF_CACHE } from "../base/identity.ts";
import { OptionNames } from "../base/option-names.ts";
import type { Cache } from "../cache/cache.ts";
import { checkStore } from "../store/check-store.ts";
import type { Store } from "../store/store.ts";
import { checkSignal } from "../store/wait/wait-options.ts";

/** How far a save or load has come. */
export interface SnapshotProgress {
  /** The objects saved or loaded so far. */
  objects: number;
  /** The bytes of the file so far. */
  bytes: number;
  /** The size of the file. During a save, it is an estimate. */
  totalBytes: number;
}

/** The options of `save` and `load`. */
export interface SnapshotOptions {
  /** Aborting it rejects the call with AbortedError. Default: none. */
  signal?: AbortSignal;
  /** Called between slices, and at the end. If it throws, the call rejects with that error. Default: none. */
  onProgress?: (progress: SnapshotProgress) => void;
}

export const SAVE_OPTION_NAMES = new OptionNames<SnapshotOptions>("save", { signal: 1, onProgress: 1 });

/** Validates the arguments of `save` or `load`. @throws InvalidArgumentError, AbortedError, StoreClosedError */
export function checkArguments(
  source: Store | Cache<never>,
  file: string | URL,
  options: SnapshotOptions | undefined,
  names: OptionNames,
): { store: Store; path: string } {
  const store = checkStore((source as Cache<never> | undefined)?.[STORE_OF_CACHE] ?? (source as Store));
  const context = { store: store.name };
  const path = file instanceof URL && file.protocol === "file:" ? fileURLToPath(file) : file;
  if (typeof path !== "string" || path === "" || path.includes("\0"))
    throw new InvalidArgumentError(`the file is ${showValue(file)}`, context, 'pass a path such as "shop.save"');
  checkOptions(options, "{ signal }", names);
  const onProgress = options?.onProgress ?? undefined;
  if (onProgress !== undefined) checkFunction(onProgress, "onProgress", context);
  checkRunning(store, options);
  return { store, path };
}

/** Called between slices. @throws AbortedError, StoreClosedError */
export function checkRunning(store: Store, options: SnapshotOptions | undefined): void {
  checkSignal(options, store.name);
  if (store.closed)
    throw new StoreClosedError("the store was closed before the snapshot was done", { store: store.name });
}
