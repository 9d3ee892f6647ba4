import { warnOnce } from "../../base/warnings.ts";
import { isInProcess } from "../../native/backend.ts";
import { type OpenSettings, Segment } from "../../native/segment.ts";
import { symbols } from "../../native/symbols.ts";
import { checkStoreName } from "../name.ts";
import { gcModeOf, type OpenOptions, openSettings } from "../options.ts";
import {
  createParents,
  defaultCapacity,
  directoryOf,
  warnCopiedInUse,
  warnIfBeyondMemory,
  warnIfOnDisk,
} from "./directory.ts";
import {
  checkInProcess,
  IN_PROCESS_CAPACITY,
  MAX_IN_PROCESS_CAPACITY,
  openInProcess,
  warnInProcess,
} from "./in-process.ts";

/** Opens or creates a store's segment. @throws as `Store.open`. */
export function openSegment(name: string, options: OpenOptions): Segment {
  checkStoreName(name);
  const directory = directoryOf(options);
  const settings = openSettings(options);
  // If the core cannot be loaded, nothing below may warn or fail about something else first.
  symbols();
  if (isInProcess()) {
    warnInProcess();
    checkInProcess(name, settings);
    const capacity = Math.min(settings.capacity, MAX_IN_PROCESS_CAPACITY);
    return openInProcess(name, gcModeOf(options), { ...settings, capacity }, fitted =>
      openWith(options, directory, name, fitted, IN_PROCESS_CAPACITY),
    );
  }
  if (!options.mustExist) for (const path of [directory, ...(settings.spill?.directories ?? [])]) createParents(path);
  const segment = openWith(options, directory, name, settings);
  warnIfOnDisk(directory);
  if (segment.isCopiedInUse) warnCopiedInUse(name);
  if (settings.capacity > 0) warnIfBeyondMemory(name, settings.capacity);
  return segment;
}

function openWith(
  { mustExist }: OpenOptions,
  directory: string,
  name: string,
  settings: OpenSettings,
  fallback?: number,
): Segment {
  // Trying the existing store first spares computing the default capacity.
  let segment =
    settings.capacity > 0 || mustExist
      ? Segment.open(directory, name, settings)
      : Segment.openIfExists(directory, name, settings);
  segment ??= Segment.open(directory, name, { ...settings, capacity: fallback ?? defaultCapacity(directory) });
  if (segment.unmetOptions !== undefined) {
    const what = `the store "${name}" already exists, and cannot adopt all options: ${segment.unmetOptions}`;
    warnOnce(
      "PLASMID_NOT_ADOPTED",
      `${what}. State the same options in every process that may be the first to open it.`,
    );
  }
  return segment;
}
