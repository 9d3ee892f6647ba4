import type { Name } from "./classes/callable.ts";
import { OpaqueName, type OpaqueValue } from "./classes/opaque.ts";
import { Decoder } from "./decoder.ts";
import type { Composite } from "./extension.ts";
import { keepFields } from "./types/instance.ts";
import { opaqueValueOf } from "./types/opaque.ts";
import * as c from "./wire/constants.ts";

/** The composites that only hold other values. Creating them runs no code and loses nothing. */
const CONTAINERS: ReadonlySet<number> = new Set([
  c.EXT_MAP,
  c.EXT_SET,
  c.EXT_NULL_OBJECT,
  c.EXT_SPARSE_ARRAY,
  c.EXT_WITH_EXTRAS,
]);

/** Leaves everything but containers and binary data opaque, so it needs no classes and evaluates no code. */
export class InertDecoder extends Decoder {
  constructor() {
    super({ code: true, unknown: "keep", maxResizable: Number.POSITIVE_INFINITY });
  }

  override resolve({ name, module }: Name): unknown {
    return new OpaqueName(name, module);
  }

  override create(type: Composite, fields: readonly unknown[], slot: number, at: number): object {
    if (CONTAINERS.has(type.code)) return super.create(type, fields, slot, at);
    const value = opaqueValueOf(type);
    if (slot >= 0) this.settle(slot, value);
    return value;
  }

  override fill(type: Composite, object: object, fields: readonly unknown[], at: number): object {
    if (CONTAINERS.has(type.code)) return super.fill(type, object, fields, at);
    keepFields(object as OpaqueValue, fields);
    return object;
  }
}
