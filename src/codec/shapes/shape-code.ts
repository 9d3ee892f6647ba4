import type { ValueDecoder } from "../context.ts";
import { MAX_KEYS, makeCode, quoteKeys } from "../jit/code.ts";
import { areSparse } from "../types/property.ts";
import { areSameKeys, hashKeys } from "./keys.ts";

/** Reads the values of a plain object, and creates it. */
type ValuesReader = (decoder: ValueDecoder, depth: number) => object;

/** Code is generated after this many objects, because generating it costs as much as handling that many. */
const COMPILED_OBJECTS = 200;
/** The cache is cleared when it has this many shapes. */
const MAX_CACHED = 2048;
/** Maximum number of cached shapes with the same hash. */
const MAX_COLLISIONS = 4;

const cache = new Map<number, ShapeCode[]>();
let cached = 0;

/** The generated readers for plain objects of one shape. All messages share them. */
export class ShapeCode {
  reader: ValuesReader | null = null;
  /** The reader for a graph, which numbers the object before it reads the values. */
  graphReader: ValuesReader | null = null;
  private read = 0;

  private constructor(private readonly keys: readonly string[]) {}

  /** `keys` must be referable. */
  static of(keys: readonly string[]): ShapeCode {
    if (keys.length > MAX_KEYS) return new ShapeCode(keys);
    const hash = hashKeys(keys);
    for (const code of cache.get(hash) ?? []) if (areSameKeys(code.keys, keys)) return code;
    if (++cached > MAX_CACHED) {
      cache.clear();
      cached = 1;
    }
    const code = new ShapeCode(keys);
    const similar = cache.getOrInsert(hash, []);
    if (similar.length < MAX_COLLISIONS) similar.push(code);
    return code;
  }

  /** Counts an object that was read without generated code. */
  countRead(): void {
    if (++this.read === COMPILED_OBJECTS) [this.reader, this.graphReader] = compileReaders(this.keys) ?? [null, null];
  }
}

function compileReaders(keys: readonly string[]): [ValuesReader, ValuesReader] | null {
  const quoted = quoteKeys(keys);
  if (quoted === null || areSparse(keys)) return null;
  const body = `return [
    (decoder, depth) => ({ ${quoted.map(key => `${key}: decoder.read(depth)`).join(", ")} }),
    (decoder, depth) => {
      const object = decoder.track({ ${quoted.map(key => `${key}: undefined`).join(", ")} });
      ${quoted.map(key => `object[${key}] = decoder.read(depth);`).join(" ")}
      return object;
    },
  ];`;
  return makeCode({}, body);
}
