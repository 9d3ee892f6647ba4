import { OpaqueName, OpaqueValue } from "../classes/opaque.ts";
import type { Composite } from "../extension.ts";
import { reduced, serialized } from "./custom.ts";
import { instance } from "./instance.ts";

/** Types that write an OpaqueValue back as it was read, by extension code. */
const byCode = new Map<number, Composite>(
  [instance as unknown as Composite, reduced, serialized].map(type => [type.code, asRead(type)]),
);

const UNNAMED = new OpaqueName("", null);

function asRead(type: Composite): Composite {
  const { kind, code, pairs, step, fieldsToCreate, isCustom, repeatsStrings, firstKey, create, fill } = type;
  return {
    ...{ kind, code, pairs, step, fieldsToCreate, isCustom, repeatsStrings, firstKey, create, fill },
    prototypes: [OpaqueValue.prototype],
    owns: (_, key) => typeof key === "string",
    fields: value => (value as OpaqueValue).parts,
  };
}

/** Creates an OpaqueValue of any composite type, still without its fields. */
export function opaqueValueOf(type: Composite): OpaqueValue {
  if (!byCode.has(type.code)) byCode.set(type.code, asRead(type));
  return new OpaqueValue(type.code, UNNAMED, []);
}

export function opaqueType(value: OpaqueValue): Composite {
  return byCode.get(value.type) ?? (instance as unknown as Composite);
}
