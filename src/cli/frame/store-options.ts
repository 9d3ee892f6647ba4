import type { Command } from "commander";
import { PlasmidError } from "../../base/errors.ts";
import { directoryOf } from "../../store/admin/directory.ts";
import { Store } from "../../store/store.ts";
import { parseTarget, type Target } from "../../store/target.ts";
import { DIRECTORY_OPTION, JSON_OPTION, STORE_OPTION } from "./command.ts";
import { UsageError } from "./errors.ts";
import { printJson } from "./output.ts";
import { report } from "./report.ts";

/** The options of commands about one store. */
export interface StoreOptions {
  store?: string;
  directory?: string;
  json?: true;
}

/** Adds `--store`, `--directory` and `--json`. */
export function withStoreOptions(command: Command): Command {
  return withStoreName(command).option(...JSON_OPTION);
}

/** Adds `--store` and `--directory`, for commands where `--json` is the form of a file. */
export function withStoreName(command: Command): Command {
  return command.option(...STORE_OPTION).option(...DIRECTORY_OPTION);
}

/** Why a list of stores is empty. People also look as another user, such as with sudo. */
export function noStores(directory: string | undefined): string {
  return `There are no stores in ${directoryOf({ directory })}. Each user has a folder of their own.`;
}

/** @throws UsageError if no store is named */
export function storeNameOf({ store, directory }: StoreOptions): string {
  const name = store ?? process.env.PLASMID_STORE;
  if (name) return name;
  const names = Store.list({ directory });
  const known =
    names.length === 0
      ? "there is none yet, and `plasmid put` makes one with --create"
      : `existing stores: ${names.slice(0, 10).join(", ")}`;
  throw new UsageError(`name the store: --store NAME, or PLASMID_STORE; ${known}`);
}

/** The stores that the arguments name, or else the one of `--store`. */
export function storeNamesOf(names: string[], { store }: StoreOptions): string[] {
  return names.length > 0 || store === undefined ? names : [store];
}

/** Reads the arguments `[STORE] WHAT`. @throws UsageError if one of them is missing */
export function storeAnd(
  what: string,
  first: string | undefined,
  second: string | undefined,
  options: StoreOptions,
): [store: string, other: string] {
  if (first !== undefined && second !== undefined) return [first, second];
  const store = options.store ?? process.env.PLASMID_STORE;
  // The name of the store alone means that the other argument is forgotten.
  if (first !== undefined && store && first !== store) return [store, first];
  throw new UsageError(`an argument is missing: give STORE and ${what}, or ${what} and --store NAME`);
}

/** Opens the store of the options, which must exist. It is not converted, because programs of an older version may want to open it. */
export function openStore(options: StoreOptions): Store {
  return Store.open(storeNameOf(options), { directory: options.directory, mustExist: true, convert: false });
}

/**
 * Calls `work` for each object. A failure is printed, the next object has its turn, and the exit code becomes 1. With --json, the others are
 * printed, except those for which `work` returns false.
 */
export function forEachTarget(
  options: StoreOptions,
  names: readonly string[],
  work: (store: Store, target: Target, text: string) => unknown,
): void {
  using store = openStore(options);
  for (const name of names) {
    try {
      if (work(store, parseTarget(store, name), name) !== false && options.json) printJson({ name });
    } catch (error) {
      if (!(error instanceof PlasmidError)) throw error;
      report(error);
      process.exitCode = 1;
    }
  }
}

/**
 * Opens existing stores one after the other, and does `work` with each. A failure is printed, the next store has its turn, and the exit code
 * becomes 1.
 * The call is a client of the store like any other: a "last-close" store stays if another process has it open.
 * The call does not convert the store of an older version, because that version may still want to open it.
 */
export function withEachStore(
  names: readonly string[],
  directory: string | undefined,
  work: (store: Store) => void,
): void {
  for (const name of names) {
    try {
      using store = Store.open(name, { directory, mustExist: true, convert: false });
      work(store);
    } catch (error) {
      if (!(error instanceof PlasmidError)) throw error;
      report(error);
      process.exitCode = 1;
    }
  }
}
