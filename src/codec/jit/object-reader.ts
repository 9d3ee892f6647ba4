import type { ValueDecoder } from "../context.ts";
import { areSparse } from "../types/property.ts";
import { encodeFixstr, makeCode, memoized, quoteKeys } from "./code.ts";
import { type ShapeProfile, ShapeProfiles } from "./shape-profile.ts";

/** Reads an object of one shape. Falls back to the decoder at the first unexpected key. */
export type ObjectReader = (decoder: ValueDecoder, depth: number) => object;

/** Generated readers for single objects. Long lists of objects are read by column instead; see `Shape`. */
export const objectReaders = new ShapeProfiles<ObjectReader>({
  compile: memoized(compile),
  learner: profile => (decoder, depth) => {
    const object = decoder.readRest({}, [], profile.count, depth);
    profile.learn(Object.keys(object));
    return object;
  },
});

function compile(keys: readonly string[], profile: ShapeProfile<ObjectReader>): ObjectReader | null {
  const quoted = quoteKeys(keys);
  const encodedKeys = keys.map(encodeFixstr);
  if (quoted === null || areSparse(keys) || !encodedKeys.every(bytes => bytes !== null)) return null;
  const member = (bytes: readonly number[], k: number) => `
      k = ${k};
      p = decoder.p;
      if (${bytes.map((byte, i) => `bytes[p + ${i}] !== ${byte}`).join(" || ")} || p + ${bytes.length} > decoder.end) break whole;
      decoder.p = p + ${bytes.length};
      v${k} = decoder.read(depth);`;
  const values = keys.map((_, k) => `v${k}`);
  const body = `return (decoder, depth) => {
    const bytes = decoder.bytes;
    let ${["p", "k", ...values].join(", ")};
    whole: {
      ${encodedKeys.map((bytes, k) => member(bytes!, k)).join("")}
      decoder.endMap(keys);
      return { ${quoted.map((key, k) => `${key}: v${k}`).join(", ")} };
    }
    profile.miss();
    return decoder.readRest(begin([${values.join(", ")}], k), keys.slice(0, k), ${keys.length}, depth);
  };`;
  const begin = (members: readonly unknown[], count: number) => {
    const object: Record<string, unknown> = {};
    for (let k = 0; k < count; k++) object[keys[k]!] = members[k];
    return object;
  };
  return makeCode({ profile, begin, keys }, body);
}
