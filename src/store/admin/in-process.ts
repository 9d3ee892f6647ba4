import { NoSpaceError, OutOfMemoryError, PlatformError, SystemError } from "../../base/errors.ts";
import { warn } from "../../base/warnings.ts";
import type { GcMode } from "../../gc/policy.ts";
import { collectIfDue } from "../../gc/thread.ts";
import type { OpenSettings } from "../../native/segment.ts";
import { symbols } from "../../native/symbols.ts";
import { isMainThread } from "../../runtime/process/process.ts";

/** Default capacity. All in-process stores, including their tables, share a 4 GiB address space. */
export const IN_PROCESS_CAPACITY = 2 ** 28;

/** Larger capacities are clamped to this rather than rejected, so that applications run unchanged. */
export const MAX_IN_PROCESS_CAPACITY = 2 ** 30;

/** Capacity per slot if the default object table (one 280-byte slot per 256 bytes of capacity) doesn't fit. */
const LEAN_BYTES_PER_OBJECT = 1024;

/** Calls `open`. If out of space, retries after a GC, then with a smaller table. @throws NoSpaceError */
export function openInProcess<T>(
  name: string,
  mode: GcMode,
  settings: OpenSettings,
  open: (settings: OpenSettings) => T,
): T {
  try {
    return open(settings);
  } catch (error) {
    if (!(error instanceof NoSpaceError || error instanceof OutOfMemoryError || error instanceof SystemError))
      throw error;
  }
  // A closed store holds its memory until its views are garbage collected, and tests open many stores in a row.
  collectIfDue("full", "shortage", { mode });
  symbols().host?.freeCollected();
  const lean = Math.ceil((settings.capacity || IN_PROCESS_CAPACITY) / LEAN_BYTES_PER_OBJECT);
  let cause: unknown;
  for (const maxObjects of [settings.maxObjects, settings.maxObjects || lean]) {
    try {
      return open({ ...settings, maxObjects });
    } catch (error) {
      if (!(error instanceof NoSpaceError || error instanceof OutOfMemoryError)) throw error;
      cause = error;
    }
  }
  throw new NoSpaceError(
    "the stores of this process share 4 GiB with their tables, which leaves no room for another of this size",
    { store: name, cause },
    "Give the stores a smaller capacity or maxObjects, or close and destroy other stores.",
  );
}

/** @throws PlatformError for options that an in-process store does not support. */
export function checkInProcess(name: string, settings: OpenSettings): void {
  if (settings.spill === undefined) return;
  throw new PlatformError(
    "an in-process store cannot spill to disk",
    { store: name },
    "Omit `spill`, or run on Linux.",
  );
}

/** Lists the virtual files of the in-process stores in a directory. */
export function inProcessFiles(directory: string): string[] {
  const start = `${directory}/`;
  const paths = symbols().host?.paths() ?? [];
  const below = paths.filter(path => path.startsWith(start)).map(path => path.slice(start.length));
  return below.filter(path => !path.includes("/"));
}

let warned = false;

/** Warns once that stores are not shared. If the user chose PLASMID_BACKEND=memory, warns only in Workers. */
export function warnInProcess(): void {
  if (warned || (process.env.PLASMID_BACKEND === "memory" && isMainThread())) return;
  warned = true;
  warn(
    "PLASMID_NOT_SHARED",
    isMainThread()
      ? `there is no shared memory for stores on ${process.platform}: they live in this process, and other processes and Workers do not see them. ` +
          "Run the program on Linux, or in a Linux container, to share them"
      : "stores are local to one thread on this backend, so other threads cannot see those of this Worker. " +
          "Do the work in the main thread if `store.shared` is false",
  );
}
