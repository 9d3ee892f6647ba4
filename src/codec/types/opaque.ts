import { OpaqueName, OpaqueValue } from "../classes/opaque.ts";
import type { EncodeContext } from "../context.ts";
import type { Composite, Leaf } from "../extension.ts";
import * as c from "../wire/constants.ts";
import { reduced, serialized } from "./custom.ts";
import { instance } from "./instance.ts";

/** Types that write an OpaqueValue back as it was read, by extension code. */
const byCode = new Map<number, Composite>(
  [instance as unknown as Composite, reduced, serialized].map(type => [type.code, asRead(type)]),
);

const UNNAMED = new OpaqueName("", null);

function asRead(type: Composite): Composite {
  const { kind, code, pairs, step, partsToCreate, isCustom, repeatsStrings, firstKey, create, fill } = type;
  return {
    ...{ kind, code, pairs, step, partsToCreate, isCustom, repeatsStrings, firstKey, create, fill },
    prototypes: [OpaqueValue.prototype],
    owns: (_, key) => typeof key === "string",
    parts: value => (value as OpaqueValue).parts,
  };
}

/** Creates an OpaqueValue of any composite type, still without its parts. */
export function opaqueValueOf(type: Composite): OpaqueValue {
  if (!byCode.has(type.code)) byCode.set(type.code, asRead(type));
  return new OpaqueValue(type.code, UNNAMED, []);
}

export function opaqueType(value: OpaqueValue): Composite {
  return byCode.get(value.type) ?? (instance as unknown as Composite);
}

/** Writes an unresolved name back as it was read. */
export const opaqueName: Leaf<OpaqueName> = {
  kind: "leaf",
  prototypes: [OpaqueName.prototype],
  readers: new Map(),
  owns: (_, key) => typeof key === "string",
  unsupportedReason: () => null,

  write(encoder: EncodeContext, { name, module }: OpaqueName, p: number): number {
    let q = encoder.writeString(name, encoder.writeOpenExtHeader(c.EXT_NAMED, 0, p));
    if (module !== null) q = encoder.writeString(module, q);
    encoder.closeExt(p, q);
    return q;
  },
};
