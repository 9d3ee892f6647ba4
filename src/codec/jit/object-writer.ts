import { ownKeyCount } from "../../runtime/values/object-size.ts";
import type { ValueEncoder } from "../context.ts";
import { BUILTIN, ordinarySize } from "../types/builtin-objects.ts";
import * as c from "../wire/constants.ts";
import { encodeFixstr, makeCode, memoized, quoteKeys } from "./code.ts";
import { type ShapeProfile, ShapeProfiles, signatureOf } from "./shape-profile.ts";

export const NOT_WRITTEN = -1;

/**
 * Writes an object of the estimated size `bytes` at `p`. Returns `NOT_WRITTEN` if it is not plain, or lacks the keys
 * that the code expects.
 */
export type ObjectWriter = (encoder: ValueEncoder, object: object, bytes: number, p: number, depth: number) => number;

/** Generated writers for single objects. Long lists of objects are written by column instead; see `Shape`. */
export const objectWriters = new ShapeProfiles<ObjectWriter>({
  compile: memoized(compile),
  learner: profile => (_encoder, object) => {
    profile.learn(Object.keys(object));
    return NOT_WRITTEN;
  },
});

/** Like `ObjectWriter`, for any keys. Also returns `NOT_WRITTEN` if they have no generated code. */
export function writeWithGeneratedCode(
  encoder: ValueEncoder,
  object: object,
  keys: readonly string[],
  bytes: number,
  p: number,
  depth: number,
): number {
  const code = keys.length > 0 && objectWriters.shouldLookUp(keys.length) ? codeFor(keys) : null;
  return code === null ? NOT_WRITTEN : code(encoder, object, bytes, p, depth);
}

function codeFor(keys: readonly string[]): ObjectWriter | null {
  const first = keys[0]!;
  return objectWriters.codeFor(signatureOf(keys.length, first.length, first.charCodeAt(0)));
}

/** Returns statements that write the property `quotedKey` of `object` at `p`, using the variable `value`. */
function writeProperty(quotedKey: string): string {
  return `
    value = object[${quotedKey}];
    p = typeof value === "string" ? encoder.writeText(value, p)
      : typeof value === "number" ? encoder.writeNumber(value, p)
      : typeof value === "boolean" ? encoder.writeByte(value ? ${c.TRUE} : ${c.FALSE}, p)
      : value === null ? encoder.writeByte(${c.NIL}, p)
      : typeof value !== "object" ? encoder.write(value, p, depth)
      : Array.isArray(value) ? encoder.writeArray(value, p, depth)
      : encoder.writeObject(value, p, depth);`;
}

/** Returns statements that store constant bytes at `p`, four at a time if there are that many. */
function storeBytes(bytes: readonly number[]): string {
  if (bytes.length < 4) return bytes.map((byte, i) => `encoder.bytes[p + ${i}] = ${byte};`).join(" ");
  const words = Buffer.from(bytes);
  let code = "";
  for (let i = 0; i < bytes.length; i += 4) {
    const at = Math.min(i, bytes.length - 4);
    code += `encoder.view.setInt32(p + ${at}, ${words.readInt32LE(at)}, true); `;
  }
  return code;
}

function compile(keys: readonly string[], profile: ShapeProfile<ObjectWriter>): ObjectWriter | null {
  const quoted = quoteKeys(keys);
  const encodedKeys = keys.map(encodeFixstr);
  if (quoted === null || !encodedKeys.every(bytes => bytes !== null)) return null;
  const member = (bytes: readonly number[], k: number) => `
    encoder.ensure(p, ${bytes.length});
    ${storeBytes(bytes)}
    p += ${bytes.length};
    ${writeProperty(quoted[k]!)}`;
  const header = keys.length < 16 ? [c.FIXMAP | keys.length] : [c.MAP16, 0, keys.length];
  // The caller has already checked `mark` and listed the keys. Reading a property here makes the JIT check the object's
  // structure, from which it knows the keys and drops their comparisons.
  const body = `let size = NaN;
  return (encoder, object, bytes, p, depth) => {
    if (object[mark] === true) return ${NOT_WRITTEN};
    const keys = Object.keys(object);
    if (keys.length !== ${keys.length} || ${quoted.map((key, k) => `keys[${k}] !== ${key}`).join(" || ")}) {
      profile.miss();
      return ${NOT_WRITTEN};
    }
    if (ownKeyCount(object) !== ${keys.length} || !Object.isExtensible(object)) return ${NOT_WRITTEN};
    if (bytes !== size && (size = ordinarySize(object, keys)) === ${BUILTIN}) return ${NOT_WRITTEN};
    let value;
    ${encodedKeys.map((bytes, k) => member(k === 0 ? [...header, ...bytes!] : bytes!, k)).join("")}
    return encoder.endMap(keys, p);
  };`;
  return makeCode({ mark: c.REFERENCE_MARK, profile, ordinarySize, ownKeyCount }, body);
}

/** Writes the values of a plain object at `p`, without its keys. */
export type ValuesWriter = (encoder: ValueEncoder, object: object, p: number, depth: number) => number;

/** Returns the generated writer for the values of objects with these keys, or null if there can't be one. */
export const valuesWriterOf = memoized((keys): ValuesWriter | null => {
  const quoted = quoteKeys(keys);
  if (quoted === null) return null;
  const body = `return (encoder, object, p, depth) => {
    let value;
    ${quoted.map(writeProperty).join("")}
    return p;
  };`;
  return makeCode({}, body);
});
