import { checkOptions, isCallback } from "../../base/arguments.ts";
import type { OptionNames } from "../../base/option-names.ts";
import type { PutOptions } from "../options.ts";
import type { WaitOptions } from "../wait/wait-options.ts";
import type { ViewConstructor, ViewFactory } from "./draft.ts";
import { type DraftLayout, layOut } from "./draft-layout.ts";

/** The parsed arguments of `Store.allocate`. */
export interface DraftRequest {
  readonly type: ViewFactory<never>;
  readonly length: number;
  readonly options: PutOptions & WaitOptions;
}

/** Parses `(type, length, options)` or `(layout, options)`. @throws InvalidArgumentError */
export function parseDraftRequest(
  type: ViewConstructor | DraftLayout,
  length: number | PutOptions | undefined,
  options: PutOptions | undefined,
  names: OptionNames,
): DraftRequest {
  const isLayout = typeof type === "object" && type !== null;
  const layoutOptions = isCallback(options) ? undefined : length;
  const given = ((isLayout ? layoutOptions : options) ?? {}) as PutOptions & WaitOptions;
  checkOptions(given, '{ name: "rows" }', names);
  const laidOut = isLayout ? layOut(type) : { type, length: length as number };
  return { type: laidOut.type as ViewFactory<never>, length: laidOut.length, options: given };
}
