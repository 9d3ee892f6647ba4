import type { ValueDecoder } from "../context.ts";
import { defineOwn, emptySlotsOf, setProperty, takeSlots } from "../types/property.ts";
import { MAX_KEYS, makeCode, quoteKeys } from "./code.ts";
import { keyReaderSource } from "./key-reader.ts";

/** Objects with more keys are taken for dictionaries, and get no `ShapeCode`. */
export const MAX_KNOWN_KEYS = 256;
/** A longer key reader takes too long to be optimized, and gains little. */
export const MAX_READER_KEYS = 32;

/** Objects to read before each kind of code pays for its compilation. */
export const USES_BEFORE_CONSTRUCTOR = 128;
export const USES_BEFORE_VALUES_READER = 200;
/** Until the engine has optimized it, a key reader is slower than the loop that all shapes share. */
export const USES_BEFORE_KEY_READER = 2048;

/** The first shapes of a thread are probably here to stay, so the number of uses starts low and grows with each. */
let compiled = 0;
const usesBeforeConstructor = (): number => Math.min(8 + (compiled >> 7), USES_BEFORE_CONSTRUCTOR);

type Reader = (decoder: ValueDecoder, depth: number) => object;

/** Creates the objects of one shape, with generated code once that is frequent. All messages share it. */
export class ShapeCode {
  /** Cleared by the tree of shapes, to find those that it can drop. */
  isUsed = false;
  /** Reads the properties of a plain object that probably has these keys. */
  keyReader: Reader | null = null;
  private uses = 0;
  private canCompile = true;
  private construct: ((values: readonly unknown[]) => object) | null = null;
  private assign: ((object: object, values: readonly unknown[]) => void) | null = null;
  private reader: Reader | null = null;
  private graphReader: Reader | null = null;
  private readonly emptySlots: number;

  constructor(readonly keys: readonly string[]) {
    this.emptySlots = emptySlotsOf(keys);
  }

  /** Returns a plain object with these values. */
  create(values: readonly unknown[]): object {
    this.isUsed = true;
    const { construct, emptySlots } = this;
    if (construct !== null && (emptySlots === 0 || takeSlots(emptySlots))) return construct(values);
    if (construct === null && this.isDue(usesBeforeConstructor())) this.construct = this.compile(constructorSource);
    return plainObject(this.keys, values, values.length);
  }

  /** Defines the properties of an empty object, bypassing inherited setters. Returns false if there is no code for that. */
  fill(object: object, values: readonly unknown[]): boolean {
    this.isUsed = true;
    if (this.assign === null && this.emptySlots === 0 && this.isDue(usesBeforeConstructor()))
      this.assign = this.compile(assignmentSource);
    this.assign?.(object, values);
    return this.assign !== null;
  }

  /** Returns the code that reads the values after a reference to this shape into a plain object, or null. */
  valuesReader(isGraph: boolean): Reader | null {
    this.isUsed = true;
    const reader = isGraph ? this.graphReader : this.reader;
    if (reader !== null || !this.allowsReader(MAX_KEYS) || !this.isDue(USES_BEFORE_VALUES_READER)) return reader;
    if (isGraph) this.graphReader = this.compile(graphReaderSource);
    else this.reader = this.compile(readerSource);
    return null;
  }

  protected compileKeyReader(): void {
    if (this.allowsReader(MAX_READER_KEYS))
      this.keyReader ??= this.compile(quoted => keyReaderSource(this.keys, quoted));
  }

  private allowsReader(maxKeys: number): boolean {
    return this.canCompile && this.keys.length <= maxKeys && this.emptySlots === 0;
  }

  private isDue(uses: number): boolean {
    return this.canCompile && ++this.uses >= uses;
  }

  private compile<T>(source: (quotedKeys: string[]) => string): T | null {
    const quoted = quoteKeys(this.keys, MAX_KNOWN_KEYS);
    const code = quoted === null ? null : makeCode<T>({ shape: this, defineOwn }, `return ${source(quoted)};`);
    this.canCompile = code !== null;
    compiled = Math.min(compiled + 1, USES_BEFORE_CONSTRUCTOR << 7);
    return code;
  }
}

function constructorSource(keys: string[]): string {
  return `v => ({ ${keys.map((key, k) => `${key}: v[${k}]`)} })`;
}

function assignmentSource(keys: string[]): string {
  const lines = keys.map((key, k) => `if (${key} in o) defineOwn(o, ${key}, v[${k}]); else o[${key}] = v[${k}];`);
  return `(o, v) => { ${lines.join(" ")} }`;
}

function readerSource(keys: string[]): string {
  return `(d, n) => ({ ${keys.map(key => `${key}: d.read(n)`)} })`;
}

/** Numbers the object first, because the values may refer to it. */
function graphReaderSource(keys: string[]): string {
  const lines = keys.map(key => `o[${key}] = d.read(n);`);
  return `(d, n) => { const o = d.track({ ${keys.map(key => `${key}: undefined`)} }); ${lines.join(" ")} return o; }`;
}

/** Returns a plain object with the first `count` keys and values. */
export function plainObject(
  keys: readonly string[],
  values: readonly unknown[],
  count: number,
): Record<string, unknown> {
  const object: Record<string, unknown> = {};
  for (let k = 0; k < count; k++) setProperty(object, keys[k]!, values[k]);
  return object;
}
