import type { Command } from "commander";
import { PlasmidError } from "../../base/errors.ts";
import { isRefText } from "../../object/ref.ts";
import { valuesOf } from "../../store/access.ts";
import { directoryOf } from "../../store/admin/directory.ts";
import type { CreationDefaults } from "../../store/options.ts";
import { openMessages, Store } from "../../store/store.ts";
import { parseTarget, type Target } from "../../store/target.ts";
import type { UpdateOptions } from "../../store/update/update-options.ts";
import type { WaitOptions } from "../../store/wait/wait-options.ts";
import { CacheKey } from "./cache-key.ts";
import {
  type CommonOptions,
  command,
  type Description,
  DIRECTORY_OPTION,
  JSON_OPTION,
  STORE_OPTION,
  UsageError,
} from "./command.ts";
import { printJson, report } from "./output.ts";

/** Options shared by commands that operate on one store. */
export interface StoreOptions extends CommonOptions {
  store?: string;
}

/** Creates a command with `--store`, `--directory` and `--json`. */
export function storeCommand(name: string, description: Description): Command {
  return command(name, description)
    .option(...STORE_OPTION)
    .option(...DIRECTORY_OPTION)
    .option(...JSON_OPTION);
}

/** Explains an empty list of stores. A common cause is running as another user, such as with sudo. */
export function noStores(directory: string | undefined): string {
  return `There are no stores in ${directoryOf({ directory })}. Each user has a separate directory.`;
}

/** Returns the store name from `--store` or PLASMID_STORE. @throws UsageError if neither is set */
export function storeNameOf({ store, directory }: StoreOptions): string {
  const name = store ?? process.env.PLASMID_STORE;
  if (name) return name;
  const names = Store.list({ directory });
  const known =
    names.length === 0
      ? "there is none yet; `plasmid put --create` creates one"
      : `existing stores: ${names.slice(0, 10).join(", ")}`;
  throw new UsageError(`name the store: --store NAME, or PLASMID_STORE; ${known}`);
}

/** Returns the stores named as arguments, falling back to `--store`. */
export function storeNamesOf(names: string[], { store }: StoreOptions): string[] {
  return names.length > 0 || store === undefined ? names : [store];
}

/** Parses the arguments `[STORE] WHAT`. @throws UsageError if one of them is missing */
export function parseStoreArguments(
  what: string,
  first: string | undefined,
  second: string | undefined,
  options: StoreOptions,
): [store: string, other: string] {
  if (first !== undefined && second !== undefined) return [first, second];
  const store = options.store ?? process.env.PLASMID_STORE;
  // A lone argument that equals the store's name means that the other argument was forgotten.
  if (first !== undefined && store && first !== store) return [store, first];
  throw new UsageError(`an argument is missing: specify STORE and ${what}, or ${what} and --store NAME`);
}

/** Options for a command that only reads. It must not take over a store, which would lock an earlier release out. */
export const AS_IS = { mustExist: true, convert: false } as const;

/** For a command that only reads. */
export function openStore(options: StoreOptions): Store {
  return Store.open(storeNameOf(options), { directory: options.directory, ...AS_IS });
}

/** Like `openStore`, but takes over the store of an earlier release. */
export function openToChange(options: StoreOptions): Store {
  return Store.open(storeNameOf(options), { directory: options.directory, mustExist: true });
}

/** Like `openStore`, for encoded values; see `openMessages`. */
export function openEncoded(options: StoreOptions): Store {
  return openMessages(storeNameOf(options), { directory: options.directory, ...AS_IS });
}

/** Parses an argument that names an object: a name, a ref, or in a cache's store a key. */
export function targetOf(store: Store, text: string): Target {
  return CacheKey.find(store, text)?.name ?? parseTarget(store, text);
}

/**
 * Calls `work` for each named object. On failure, prints the error, sets exit code 1 and continues. With --json, prints
 * each name that succeeded, unless `work` returned false.
 */
export function forEachTarget(
  options: StoreOptions,
  names: readonly string[],
  work: (store: Store, target: Target, text: string) => unknown,
): void {
  using store = openToChange(options);
  forEachName(names, name => {
    if (work(store, targetOf(store, name), name) !== false && options.json) printJson({ name });
  });
}

/** Updates a name. Like `plasmid get`, it never runs code from the old value, and doesn't need its classes. */
export async function updateName(
  store: Store,
  name: string,
  change: (old: unknown) => unknown,
  options: UpdateOptions & WaitOptions,
): Promise<void> {
  if (isRefText(name)) throw new UsageError("a ref names one immutable version: to change entries, give the name");
  valuesOf(store).codec.decoder.disallowUserCode();
  await valuesOf(store).updater.updateAsync(name, change, options);
}

/**
 * Opens each existing store in turn and calls `work`. On failure, prints the error, sets exit code 1 and continues.
 * Closing a store with the "last-close" lifetime destroys it, unless another process has it open.
 */
export function withEachStore(
  names: readonly string[],
  directory: string | undefined,
  work: (store: Store) => void,
  opening?: CreationDefaults,
): void {
  forEachName(names, name => {
    using store = Store.open(name, { directory, ...AS_IS, ...opening });
    work(store);
  });
}

function forEachName(names: readonly string[], work: (name: string) => void): void {
  for (const name of names) {
    try {
      work(name);
    } catch (error) {
      if (!(error instanceof PlasmidError)) throw error;
      report(error);
      process.exitCode = 1;
    }
  }
}
