import { checkOptions } from "../../base/arguments.ts";
import type { OptionNames } from "../../base/option-names.ts";
import type { PutOptions } from "../options.ts";
import type { WaitOptions } from "../wait/wait-options.ts";
import type { Draft, ViewConstructor, ViewFactory } from "./draft.ts";
import { type DraftLayout, layOut } from "./draft-layout.ts";
import { publisherOf } from "./publisher.ts";

/** The parsed arguments of `Store.allocate`. */
export interface DraftRequest {
  readonly type: ViewFactory<never>;
  readonly length: number;
  readonly options: PutOptions & WaitOptions;
  /** With the `anywhere` option, publishes the name. */
  readonly onSealed: Draft["onSealed"];
}

/** Parses `(type, length, options)` or `(layout, options)`. @throws InvalidArgumentError */
export function parseDraftRequest(
  home: Parameters<typeof publisherOf>[0],
  type: ViewConstructor | DraftLayout,
  length: number | PutOptions | undefined,
  options: PutOptions | undefined,
  names: OptionNames,
): DraftRequest {
  const isLayout = typeof type === "object" && type !== null;
  const given = ((isLayout ? length : options) ?? {}) as PutOptions & WaitOptions;
  checkOptions(given, '{ name: "rows" }', names);
  const laidOut = isLayout ? layOut(type) : { type, length: length as number };
  const publication = given.anywhere ? publisherOf(home, given) : undefined;
  const onSealed = publication?.inBackground;
  return { type: laidOut.type as ViewFactory<never>, length: laidOut.length, options: given, onSealed };
}
