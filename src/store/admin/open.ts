import { warnNotAdopted, warnOnce } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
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
  { capacity, mustExist }: OpenOptions,
  directory: string,
  name: string,
  settings: OpenSettings,
  fallback?: number,
): Segment {
  let segment: Segment | undefined;
  if (settings.capacity > 0 || (capacity === undefined && mustExist)) segment = Segment.open(directory, name, settings);
  else if (capacity !== undefined) segment = openExisting(directory, name, settings);
  else segment = Segment.openIfExists(directory, name, settings); // spares computing the default capacity
  segment ??= Segment.open(directory, name, { ...settings, capacity: fallback ?? defaultCapacity(directory) });
  if (segment.unmetOptions !== undefined) warnNotAdopted(`the store "${name}"`, segment.unmetOptions);
  return segment;
}

// Handles `capacity: 0`, which opens the existing store. The first release allowed this, so it must keep working.
function openExisting(directory: string, name: string, settings: OpenSettings): Segment {
  const advice = "Use a positive size, or omit it to use the capacity of the existing store.";
  const segment = Segment.openIfExists(directory, name, settings);
  if (segment === undefined) throw new InvalidArgumentError("capacity is 0", {}, advice);
  warnOnce("capacity", () => `capacity is 0. ${advice}`);
  return segment;
}
