import type { Builtin, Composite } from "../extension.ts";
import * as c from "../wire/constants.ts";

interface RawJson {
  readonly rawJSON: string;
}

export const { rawJSON, isRawJSON } = JSON as unknown as {
  rawJSON(text: string): RawJson;
  isRawJSON(value: unknown): value is RawJson;
};

/** The result of `JSON.rawJSON`: `[text]`. It has no prototype, so `baseTypeOf` selects this type. */
export const rawJson: Composite<RawJson> & Builtin<RawJson> = {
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
