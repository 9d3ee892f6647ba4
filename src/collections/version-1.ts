import { InvalidArgumentError } from "../base/errors.ts";
import { OpaqueName } from "../codec/classes/opaque.ts";
import { InertDecoder } from "../codec/convert.ts";
import type { Composite } from "../codec/extension.ts";
import { EXT_REDUCED } from "../codec/wire/constants.ts";
import { DecodeError } from "../codec/wire/errors.ts";
import * as f from "./format.ts";
import { Items } from "./read/cursor.ts";
import { layoutProblem } from "./read/layout.ts";
import { ValueReader } from "./read/value-reader.ts";
import { Builder } from "./write/builder.ts";
import { seedsFrom } from "./write/index-builder.ts";

/** An `InertDecoder` that passes the layout of each collection in a message through `convert`. */
export abstract class LayoutDecoder extends InertDecoder {
  protected abstract convert(layout: f.Layout, name: string): f.Layout;

  override create(type: Composite, fields: readonly unknown[], slot: number, at: number): object {
    const [build, args] = fields;
    if (type.code === EXT_REDUCED && build instanceof OpaqueName && build.module === f.MODULE && Array.isArray(args)) {
      args[0] = this.convert(args[0], build.name);
    }
    return super.create(type, fields, slot, at);
  }
}

class Version1Decoder extends LayoutDecoder {
  protected override convert(layout: f.Layout): f.Layout {
    return toVersion1(layout);
  }
}

/**
 * Rewrites a plain collection, and those nested in it, for readers that know only version 1. It needs no classes, and
 * the result is the same on every machine.
 *
 * @throws InvalidArgumentError if it has array keys; DecodeError if it is damaged
 */
export function toVersion1(layout: f.Layout): f.Layout {
  if (layout.version === 1) return layout;
  const isKeyed = layout.index !== undefined;
  const problem = layoutProblem(layout, isKeyed);
  if (problem !== null) throw new DecodeError(`a collection can't be converted: ${problem}`, 0, "$");
  const entries = new Items(layout.entries);
  const reader = new ValueReader(layout, undefined, Version1Decoder);
  const builder = new Builder(1);
  for (let item = 0; item < entries.count; item++) {
    reader.open(entries, item);
    if (!isKeyed) {
      builder.addElement(reader.readAt([]));
      continue;
    }
    if (reader.peek() === f.ARRAY_KEY) throw arrayKeysError();
    const key = reader.readKey();
    if (reader.p === reader.end) builder.addKey(key);
    else builder.addEntry([key, reader.readAt([])]);
  }
  if (!isKeyed) return builder.finishList();
  // The entries are in order already.
  const converted = builder.finishKeyed(false, seedsFrom(layout.seed!));
  return layout.sorted === true ? { ...converted, sorted: true } : converted;
}

function arrayKeysError(): InvalidArgumentError {
  return new InvalidArgumentError(
    "the collection has arrays as keys, which releases before 0.4 cannot read",
    {},
    "upgrade the reader, or use strings as keys",
  );
}
