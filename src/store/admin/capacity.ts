import { checkChoice, checkOptions } from "../../base/arguments.ts";
import { CapacityError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import { parseSize, type Size } from "../../base/units/size.ts";
import { isInProcess } from "../../native/backend.ts";
import { Code } from "../../native/code.ts";
import type { Segment } from "../../native/segment.ts";
import { warnIfBeyondMemory } from "./directory.ts";

/** Raises the capacity of a store. @throws as `Store.resize`. */
export function resizeStore(segment: Segment, capacity: Size): void {
  const { core, at, name } = segment;
  const bytes = parseSize(capacity, "capacity");
  const code = core.plasmid_resize(at, bytes);
  if (code === Code.CAPACITY && isInProcess()) {
    const what = "an in-process store cannot be resized";
    throw new CapacityError(what, { store: name }, "Open it with the capacity that it needs.");
  }
  // Omit the error's default advice, which is about opening a store.
  if (code === Code.CAPACITY) throw new CapacityError(String(core.plasmid_detail()), { store: name }, "");
  segment.check(code);
  warnIfBeyondMemory(name, bytes);
}

/** Options for `Store.trim`. */
export interface TrimOptions {
  /** The unit of the return value, which is always bytes. */
  unit?: "bytes";
}

const OPTION_NAMES = new OptionNames<TrimOptions>("trim", { unit: 1 });

/** Implements `Store.trim`. */
export function trimHeap(segment: Segment, options: TrimOptions | undefined): number {
  checkOptions(options, '{ unit: "bytes" }', OPTION_NAMES);
  checkChoice(options?.unit ?? "bytes", "unit", ["bytes"], { store: segment.name });
  return segment.check(Number(segment.core.plasmid_trim_bytes(segment.at)));
}
