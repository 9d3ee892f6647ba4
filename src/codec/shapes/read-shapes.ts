import type { ValueDecoder } from "../context.ts";
import type { Composite } from "../extension.ts";
import { MAX_KEYS, makeCode, quoteKeys } from "../jit/code.ts";
import { areSparse } from "../types/property.ts";
import * as c from "../wire/constants.ts";
import type { Input } from "../wire/input.ts";
import { type LongReference, MAX_LONG_REFERENCES } from "../wire/locate.ts";
import { areSameKeys, definesShape, hashKeys, isReferable } from "./keys.ts";

/** A shape that the message has defined. */
export class ReadShape {
  /** Set by the first reference. */
  code: ShapeCode | null = null;

  /**
   * @param type null for plain objects
   * @param head the fields of the composite that precede its keys, such as the class
   */
  constructor(
    readonly keys: readonly string[],
    readonly type: Composite | null,
    readonly head: readonly unknown[],
  ) {}
}

const NO_FIELDS: readonly unknown[] = [];

/** The decoder's table of shapes, for one message of format 2. */
export class ReadShapes {
  /** The shapes that short references stand for. */
  readonly slots: ReadShape[] = [];
  /** The long references, from which `locate` finds the keys in the path of an error. */
  readonly log: LongReference[] = [];
  private readonly shapes: ReadShape[] = [];
  private defined = 0;
  private longReferences = 0;

  /** Call at the end of each object that was read with its keys. */
  define(keys: readonly string[], type: Composite | null = null, head = NO_FIELDS): void {
    if (definesShape(keys.length)) this.shapes[this.defined++ % c.SHAPE_NUMBERS] = new ReadShape(keys, type, head);
  }

  /** Reads the rest of a long reference, after its first byte. */
  readLongReference(input: Input): ReadShape {
    const start = input.p - 1;
    const number = input.readUint();
    if (number >= this.shapes.length)
      input.fail(`refers to shape ${number}, but only ${this.shapes.length} exist`, start);
    const shape = this.shapes[number]!;
    if (shape.code === null) {
      if (!isReferable(shape.keys)) input.fail(`refers to shape ${number}, whose keys don't allow that`, start);
      shape.code = ShapeCode.of(shape.keys);
    }
    this.slots[this.longReferences++ % c.SHAPE_SLOTS] = shape;
    if (this.log.length < MAX_LONG_REFERENCES) this.log.push({ start, end: input.p, keys: shape.keys });
    return shape;
  }
}

/** Reads the values of a plain object, and creates it. */
type ValuesReader = (decoder: ValueDecoder, depth: number) => object;

/** Objects to read before generated code pays for its compilation. */
const COMPILED_OBJECTS = 200;
/** The cache is cleared when it has this many shapes. */
const MAX_CACHED = 2048;
/** Maximum number of cached shapes with the same hash. */
const MAX_COLLISIONS = 4;

const cache = new Map<number, ShapeCode[]>();
let cached = 0;

/** The generated readers for plain objects of one shape. All messages share them. */
class ShapeCode {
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
