import { isAbsolute } from "node:path";
import { shown } from "../../base/arguments.ts";
import { InvalidArgumentError, NoSpaceError, PlatformError, SystemError } from "../../base/errors.ts";
import type { OpenSettings } from "../../native/segment.ts";
import { symbols } from "../../native/symbols.ts";

/** The default capacity. All stores of the process share 4 GiB of addresses, which the tables of a store take as well. */
export const IN_PROCESS_CAPACITY = 2 ** 28;

/** The greatest capacity. Programs may ask for more, so that they run as they are. */
export const MOST_IN_PROCESS = 2 ** 30;

/** Returns the result of `open`. @throws NoSpaceError, which then names the limit of this process instead of a file system */
export function inProcessSpace<T>(name: string, open: () => T): T {
  try {
    return open();
  } catch (error) {
    if (!(error instanceof NoSpaceError || error instanceof SystemError)) throw error;
  }
  // Closed stores take their memory until the views on them are collected, and tests open many stores.
  symbols().host?.collect();
  try {
    return open();
  } catch (cause) {
    if (!(cause instanceof NoSpaceError)) throw cause;
    throw new NoSpaceError(
      "the stores of this process share 4 GiB, which have no space for another one of this size",
      { store: name, cause },
      "Use a smaller capacity, or close and destroy other stores.",
    );
  }
}

/** @throws PlatformError for options that a store of this process cannot have. */
export function checkInProcess(name: string, settings: OpenSettings): void {
  if (settings.spill === undefined) return;
  throw new PlatformError(
    "a store within one process cannot spill to disk",
    { store: name },
    "Leave out `spill`, or run the program on Linux.",
  );
}

/** The name of a directory, which need not exist: it only tells stores apart. */
export function inProcessDirectory(directory: unknown): string {
  if (typeof directory === "string" && isAbsolute(directory) && !directory.includes("\0")) return directory;
  throw new InvalidArgumentError(
    `the directory ${shown(directory)} is not an absolute path`,
    {},
    "give an absolute path",
  );
}

/** The files of the stores of this process in a directory. */
export function inProcessFiles(directory: string): string[] {
  const start = `${directory}/`;
  const paths = symbols().host?.paths() ?? [];
  return paths.filter(path => path.startsWith(start)).map(path => path.slice(start.length));
}

let warned = false;

/** Warns once that others do not see the stores. A program that has asked for such stores only needs that in its Workers. */
export function warnInProcess(): void {
  if (warned || (process.env.PLASMID_BACKEND === "memory" && Bun.isMainThread)) return;
  warned = true;
  process.emitWarning(
    Bun.isMainThread
      ? `there is no shared memory for stores on ${process.platform}: they live in this process, and other processes and Workers do not see them. ` +
          "Run the program on Linux, or in a Linux container, to share them"
      : "this Worker has stores of its own, because stores live within one thread here. Other threads do not see them. " +
          "Do the work in the main thread if `store.shared` is false",
    "PlasmidWarning",
  );
}
