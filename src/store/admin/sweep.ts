import { symbols } from "../../native/symbols.ts";
import { directoryOf, listStores, overflowDirectory } from "./directory.ts";

export interface Swept {
  /** Names of the removed stores. */
  stores: string[];
  /** Number of orphaned spill directories removed. */
  spillDirectories: number;
}

/**
 * Removes the "last-close" stores left behind by this user's killed processes, and their spill files. Looks for those
 * files in `options.spill` and in the spill directories of the remaining stores. Also removes the overflow files of
 * deleted stores.
 *
 * @throws InvalidArgumentError; SystemError if the directory cannot be listed.
 */
export function sweepStores(options: { directory?: string; spill?: readonly string[] } = {}): Swept {
  const core = symbols();
  const directory = directoryOf(options);
  const swept: Swept = { stores: [], spillDirectories: 0 };
  for (const name of listStores(directory)) {
    const removed = core.plasmid_sweep(Buffer.from(`${directory}\0`), Buffer.from(`${name}\0`));
    if ((removed & 1) !== 0) swept.stores.push(name);
    swept.spillDirectories += removed >> 1;
  }
  for (const path of options.spill ?? []) swept.spillDirectories += core.plasmid_sweep_spill(Buffer.from(`${path}\0`));
  core.plasmid_sweep_spill(Buffer.from(`${overflowDirectory()}\0`));
  return swept;
}
