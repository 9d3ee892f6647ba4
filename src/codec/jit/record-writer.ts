import { hasNoExtraKeys, sizeIn, summaryOf } from "../../runtime/values/object-size.ts";
import type { ValueEncoder } from "../context.ts";
import { BUILTIN, ordinarySize } from "../registry/builtin-objects.ts";
import * as c from "../wire/constants.ts";
import { makeCode, quoteKeys } from "./code.ts";

/** Objects whose `shallowSizeOf` exceeds this are treated as dictionaries without listing their keys first. */
export const MAX_RECORD_SIZE = 640;

/** Wider shapes get shorter code for each property, because the JIT gives up on long functions. */
const MAX_INLINE_KEYS = 16;
/** After a wrong prediction, a site leaves this many objects to the general writer. */
const PAUSED_OBJECTS = 16;

/** A result of `RecordEncoder.addRecord`: the object needs the general writer, and has no number yet. */
export const NOT_ADDED = -2;

/** The shape that code is generated for. */
interface RecordShape {
  readonly keys: readonly string[];
  readonly credits: number[];
  readonly isEvicted: boolean;
}

/** What generated code calls, besides the methods of `ValueEncoder`. */
export interface RecordEncoder<Shape> extends ValueEncoder {
  readonly shapes: { writeReference(output: ValueEncoder, shape: Shape, p: number): number };
  addRecord(object: object, summary: number, depth: number): number;
  writeAt(site: Site, value: unknown, p: number, depth: number): number;
  writeArray(array: readonly unknown[], p: number, depth: number, site: Site): number;
  writeObject(object: object, p: number, depth: number, site: Site): number;
  writePlainObject(object: object, size: number, p: number, depth: number, site: Site): number;
  endMap(keys: readonly string[], end: number, shape: Shape): number;
}

/**
 * The generated code for one shape. It writes the same bytes as the general writer, and reads each property once. All
 * checks of an object precede the first read, so a mismatch never has to be undone.
 */
export interface RecordWriter {
  /** Writes any object but an array. If it has another shape, notifies `site` and calls the general writer. */
  readonly write: (encoder: ValueEncoder, object: object, p: number, depth: number, site: Site) => number;
  /** Writes an object that is numbered, and known to be ordinary and of this shape. `depth` is that of its values. */
  readonly writeMembers: (encoder: ValueEncoder, object: object, p: number, depth: number) => number;
}

/**
 * A place in a record that holds objects: a property, or the elements of the list in it. It predicts their shape, which
 * links the writers of nested shapes into one for the whole record. Linking them, rather than pasting their source
 * together, needs one writer per shape however the shapes are combined, also in recursive data.
 */
export class Site {
  write: RecordWriter["write"] | null = null;
  private pause = 0;

  /** Called by the general writer for an object at this site whose shape has generated code. */
  learn(writer: RecordWriter): void {
    if (this.pause > 0) this.pause--;
    else this.write = writer.write;
  }

  miss(): void {
    this.write = null;
    this.pause = PAUSED_OBJECTS;
  }
}

/** Generates the writer for a shape. Returns null if that is not possible. */
export function compileRecordWriter(shape: RecordShape): RecordWriter | null {
  const { keys } = shape;
  const quoted = quoteKeys(keys);
  if (quoted === null) return null;
  const count = keys.length;
  const header = count < 16 ? [c.FIXMAP | count] : [c.MAP16, 0, count];
  const member = (key: string, k: number) => `
    if (withKeys) { ${writeKey(k === 0 ? header : [], keys[k]!, key)} }
    ${writeProperty(key, k, count <= MAX_INLINE_KEYS)}`;
  // Reading `mark` makes the JIT check the object's hidden class, from which it knows the prototype and the keys.
  const body = `const ${keys.map((_, k) => `site${k} = new Site()`).join(", ")};
  const { credits } = shape;
  let knownSize = NaN;
  function writeMembers(encoder, object, p, depth) {
    const q = encoder.shapes.writeReference(encoder, shape, p);
    const withKeys = q < 0;
    if (!withKeys) p = q;
    let value;
    ${quoted.map(member).join("")}
    return withKeys ? encoder.endMap(shape.keys, p, shape) : p;
  }
  function write(encoder, object, p, depth, site) {
    const isPlain = object[mark] !== true && Object.getPrototypeOf(object) === Object.prototype;
    const summary = isPlain ? summaryOf(object) : 0;
    const number = isPlain ? encoder.addRecord(object, summary, depth) : ${NOT_ADDED};
    if (number >= 0) return encoder.writeBackReference(number, p);
    if (number === ${NOT_ADDED}) {
      site.miss();
      return encoder.writeObject(object, p, depth, site);
    }
    const size = sizeIn(summary, object);
    if (size <= ${MAX_RECORD_SIZE} && object[mark] !== true && !shape.isEvicted) {
      const keys = Object.keys(object);
      if (
        keys.length === ${count} && ${quoted.map((key, k) => `keys[${k}] === ${key}`).join(" && ")} &&
        hasNoExtraKeys(object, ${count}, size) &&
        (size === knownSize || (knownSize = ordinarySize(object, keys, size)) !== ${BUILTIN})
      ) return writeMembers(encoder, object, p, depth + 1);
    }
    site.miss();
    return encoder.writePlainObject(object, size, p, depth, site);
  }
  return { write, writeMembers };`;
  return makeCode({ shape, Site, mark: c.REFERENCE_MARK, summaryOf, sizeIn, hasNoExtraKeys, ordinarySize }, body);
}

/** Returns statements that write property `k` of `object`. With `callsSite`, the JIT can inline the nested writers. */
function writeProperty(quotedKey: string, k: number, callsSite: boolean): string {
  const site = `site${k}`;
  const inline = `
      : typeof value === "boolean" ? encoder.writeByte(${c.FALSE} + +value, p)
      : Array.isArray(value) ? encoder.writeArray(value, p, depth, ${site})
      : typeof value === "object" && value !== null && ${site}.write !== null ? ${site}.write(encoder, value, p, depth, ${site})`;
  return `
    value = object[${quotedKey}];
    p = typeof value === "string" ? (withKeys ? encoder.writeText(value, p) : encoder.writeMember(value, p, credits, ${k}))
      : typeof value === "number" ? encoder.writeNumber(value, p)${callsSite ? inline : ""}
      : encoder.writeAt(${site}, value, p, depth);`;
}

/** Returns statements that write the bytes of `header`, and then a key. */
function writeKey(header: readonly number[], key: string, quotedKey: string): string {
  const bytes = Buffer.from(key);
  if (bytes.length === key.length && key.length < 32) return writeBytes([...header, c.FIXSTR | key.length, ...bytes]);
  return `${writeBytes(header)} p = encoder.writeString(${quotedKey}, p);`;
}

/** Returns statements that write constant bytes, four at a time if there are that many. */
function writeBytes(bytes: readonly number[]): string {
  const { length } = bytes;
  const words = Buffer.from(bytes);
  let code = `encoder.ensure(p, ${length}); `;
  for (let i = 0; i < length; i += length < 4 ? 1 : 4) {
    const at = Math.min(i, length - 4);
    if (length < 4) code += `encoder.bytes[p + ${i}] = ${bytes[i]}; `;
    else code += `encoder.view.setInt32(p + ${at}, ${words.readInt32LE(at)}, true); `;
  }
  return `${code}p += ${length};`;
}
