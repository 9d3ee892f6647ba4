import { type Builtin, type Composite, fixedFields } from "../extension.ts";
import * as c from "../wire/constants.ts";

export const { rawJSON, isRawJSON } = JSON;

/** The result of `JSON.rawJSON`: `[text]`. It has no prototype, so `baseTypeOf` selects this type. */
export const rawJson: Composite<RawJSON> & Builtin<RawJSON> = {
  ...fixedFields(c.EXT_RAW_JSON, 1, () => ".rawJSON"),
  label: "raw JSON",
  mutators: [],
  contents: () => [],
  text: () => null,
  prototypes: [],
  isBare: () => true,
  fields: value => [value.rawJSON],
  create: ([text]) => (typeof text === "string" ? rawJSON(text) : null),
};
