import type { Builtin, Composite } from "../extension.ts";
import * as c from "../wire/constants.ts";

export const { rawJSON, isRawJSON } = JSON;

/** The result of `JSON.rawJSON`: `[text]`. It has no prototype, so `baseTypeOf` selects this type. */
export const rawJson: Composite<RawJSON> & Builtin<RawJSON> = {
  label: "raw JSON",
  mutators: [],
  contents: () => [],
  text: () => null,
  kind: "composite",
  code: c.EXT_RAW_JSON,
  prototypes: [],
  isBare: () => true,
  pairs: false,
  step: () => ".rawJSON",
  fieldsToCreate: 1,
  fields: value => [value.rawJSON],
  create: ([text]) => (typeof text === "string" ? rawJSON(text) : null),
  fill: (_, fields) => fields.length === 1,
};
