import type { ValueEncoder } from "../context.ts";
import * as c from "../wire/constants.ts";
import { encodeFixstr, makeCode, quoteKeys } from "./code.ts";
import { Memoized } from "./memoized.ts";
import { type ShapeProfile, ShapeProfiles } from "./shape-profile.ts";

export const NOT_WRITTEN = -1;

/** Writes a plain object at `p`. Returns `NOT_WRITTEN` if `keys` don't match the shape it was generated for. */
export type ObjectWriter = (
  encoder: ValueEncoder,
  object: object,
  keys: readonly string[],
  p: number,
  depth: number,
) => number;

/** Generated writers for single objects. Long lists of objects are written by column instead; see `Shape`. */
export const objectWriters = new ShapeProfiles<ObjectWriter>({
  compile: new Memoized(compile).of,
  learner: profile => (_encoder, _object, keys) => {
    profile.learn(keys);
    return NOT_WRITTEN;
  },
});

function compile(keys: readonly string[], profile: ShapeProfile<ObjectWriter>): ObjectWriter | null {
  const quoted = quoteKeys(keys);
  const encodedKeys = keys.map(encodeFixstr);
  if (quoted === null || !encodedKeys.every(bytes => bytes !== null)) return null;
  const member = (bytes: readonly number[], k: number) => `
    encoder.ensure(p, ${bytes.length});
    bytes = encoder.bytes;
    ${bytes.map((byte, i) => `bytes[p + ${i}] = ${byte};`).join(" ")}
    p += ${bytes.length};
    value = object[${quoted[k]}];
    p = typeof value === "string" ? encoder.writeString(value, p)
      : typeof value === "number" ? encoder.writeNumber(value, p)
      : typeof value === "boolean" ? encoder.writeByte(value ? ${c.TRUE} : ${c.FALSE}, p)
      : value === null ? encoder.writeByte(${c.NIL}, p)
      : typeof value === "object" ? encoder.writeObject(value, p, depth)
      : encoder.write(value, p, depth);`;
  const header = keys.length < 16 ? [c.FIXMAP | keys.length] : [c.MAP16, 0, keys.length];
  const body = `return (encoder, object, keys, p, depth) => {
    if (${quoted.map((key, k) => `keys[${k}] !== ${key}`).join(" || ")}) {
      profile.miss();
      return ${NOT_WRITTEN};
    }
    let bytes, value;
    ${encodedKeys.map((bytes, k) => member(k === 0 ? [...header, ...bytes!] : bytes!, k)).join("")}
    return p;
  };`;
  return makeCode({ profile }, body);
}
