import { checkOptions, showValue } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import type { Segment } from "../../native/segment.ts";

/** Options for `Store.trim`. */
export interface TrimOptions {
  /** The unit of the return value; no default. */
  unit: "bytes";
}

const OPTION_NAMES = new OptionNames<TrimOptions>("trim", { unit: 1 });

/** Implements `Store.trim`. Returns bytes, or whole MiB without options. */
export function trimHeap(segment: Segment, options: TrimOptions | undefined): number {
  const { core, at } = segment;
  checkOptions(options, '{ unit: "bytes" }', OPTION_NAMES);
  if (options?.unit === undefined) return segment.check(core.plasmid_trim(at));
  if (options.unit === "bytes") return segment.check(Number(core.plasmid_trim_bytes(at)));
  throw new InvalidArgumentError(
    `the options of trim are ${showValue(options)}`,
    { store: segment.name },
    'use { unit: "bytes" }',
  );
}
