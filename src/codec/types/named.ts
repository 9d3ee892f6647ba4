import { writtenNameOf } from "../automatic/names.ts";
import type { Callable, Name } from "../classes/callable.ts";
import { nameOf } from "../classes/names.ts";
import { OpaqueName } from "../classes/opaque.ts";
import type { DecodeContext, EncodeContext } from "../context.ts";
import type { Leaf } from "../extension.ts";
import * as c from "../wire/constants.ts";

/** A class or function, or a constant that can't be copied: its name, then its module unless it is from `register`. */
export const named: Leaf<Callable> = {
  kind: "leaf",
  prototypes: [],
  readers: new Map([[c.EXT_NAMED, readNamed]]),
  unsupportedReason: () => null,

  write(encoder, value, p) {
    const name = nameOf(value) ?? writtenNameOf(value, encoder.destination?.isOfPool);
    return writeName(encoder, name ?? encoder.refuse(value), p);
  },
};

/** Writes an unresolved name back as it was read. */
export const opaqueName: Leaf<OpaqueName> = {
  kind: "leaf",
  prototypes: [OpaqueName.prototype],
  readers: new Map(),
  owns: (_, key) => typeof key === "string",
  unsupportedReason: () => null,
  write: writeName,
};

function writeName(encoder: EncodeContext, { name, module }: Name, p: number): number {
  let q = encoder.writeString(name, encoder.writeOpenExtHeader(c.EXT_NAMED, 0, p));
  if (module !== null) q = encoder.writeString(module, q);
  encoder.closeExt(p, q);
  return q;
}

function readNamed(decoder: DecodeContext, size: number): unknown {
  const start = decoder.p;
  const slot = decoder.reserve();
  const name = decoder.readKey() ?? decoder.fail("a class or function name must be a string");
  const module =
    decoder.p < start + size ? (decoder.readKey() ?? decoder.fail("a module specifier must be a string")) : null;
  const value = decoder.resolve({ name, module }, start);
  decoder.settle(slot, value);
  return value;
}
