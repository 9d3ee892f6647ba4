import type { ValueDecoder } from "../context.ts";
import { defineOwn, emptySlotsOf, setProperty, takeSlots } from "../types/property.ts";
import { isAffordable, MAX_KEYS, makeCode, quoteKeys } from "./code.ts";

/** Objects with more keys are taken for dictionaries, and get no `ShapeCode`. */
export const MAX_KNOWN_KEYS = 256;

/** Objects to read before each kind of code pays for its compilation. */
export const USES_BEFORE_CONSTRUCTOR = 8;
export const USES_BEFORE_GRAPH_READER = 200;

export type Reader = (decoder: ValueDecoder, depth: number) => object;

/** Creates the objects of one shape, with generated code once that is frequent. All messages share it. */
export abstract class ShapeCode {
  /** Cleared by the tree of shapes, to find those that it can drop. */
  isUsed = false;
  /** Read the values after a reference to this shape into a plain object, without and with back references. */
  reader: Reader | null = null;
  graphReader: Reader | null = null;
  private uses = 0;
  private canCompile = true;
  private construct: ((values: readonly unknown[], first: number) => object) | null = null;
  private assign: ((object: object, values: readonly unknown[]) => void) | null = null;
  private readonly emptySlots: number;

  constructor(readonly keys: readonly string[]) {
    this.emptySlots = emptySlotsOf(keys);
  }

  /** Returns a plain object with the values from the index `first`. */
  create(values: readonly unknown[], first: number): object {
    this.isUsed = true;
    const { construct, emptySlots } = this;
    if (construct !== null && (emptySlots === 0 || takeSlots(emptySlots))) return construct(values, first);
    if (construct === null && this.isDue(USES_BEFORE_CONSTRUCTOR)) this.construct = this.compile(constructorSource);
    return plainObject(this.keys, values, first, this.keys.length);
  }

  /** Defines the properties of an empty object, bypassing inherited setters. Returns false if there is no code for that. */
  fill(object: object, values: readonly unknown[]): boolean {
    this.isUsed = true;
    if (this.assign === null && this.emptySlots === 0 && this.isDue(USES_BEFORE_CONSTRUCTOR))
      this.assign = this.compile(assignmentSource);
    this.assign?.(object, values);
    return this.assign !== null;
  }

  /** Counts a reference that was read without `reader`. Its values start at the index `first`. */
  abstract countReference(values: readonly unknown[], first: number): void;

  /** Counts a reference that was read without `graphReader`. */
  countGraphReference(): void {
    if (this.keys.length > MAX_KEYS || this.emptySlots > 0 || !this.isDue(USES_BEFORE_GRAPH_READER)) return;
    this.graphReader = this.compile(graphReaderSource);
  }

  private isDue(uses: number): boolean {
    return this.canCompile && ++this.uses >= uses && isAffordable(this.uses);
  }

  private compile<T>(source: (quotedKeys: string[]) => string): T | null {
    const quoted = quoteKeys(this.keys, MAX_KNOWN_KEYS);
    const code = quoted === null ? null : makeCode<T>({ defineOwn }, `return ${source(quoted)};`);
    this.canCompile = code !== null;
    return code;
  }
}

/** The parentheses make V8 parse the function only once. */
function constructorSource(keys: string[]): string {
  return `(function (v, i) { return { ${keys.map((key, k) => `${key}: v[i + ${k}]`)} }; })`;
}

function assignmentSource(keys: string[]): string {
  const lines = keys.map((key, k) => `if (${key} in o) defineOwn(o, ${key}, v[${k}]); else o[${key}] = v[${k}];`);
  return `(o, v) => { ${lines.join(" ")} }`;
}

/** Numbers the object first, because the values may refer to it. */
function graphReaderSource(keys: string[]): string {
  const lines = keys.map(key => `o[${key}] = d.read(n);`);
  return `(d, n) => { const o = d.track({ ${keys.map(key => `${key}: undefined`)} }); ${lines.join(" ")} return o; }`;
}

/** Returns a plain object with the first `count` keys, and the values from the index `first`. */
export function plainObject(
  keys: readonly string[],
  values: readonly unknown[],
  first: number,
  count: number,
): Record<string, unknown> {
  const object: Record<string, unknown> = {};
  for (let k = 0; k < count; k++) setProperty(object, keys[k]!, values[first + k]);
  return object;
}
