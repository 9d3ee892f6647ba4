import { makeCode, quoteKeys } from "../../codec/jit/code.ts";
import { areSparse } from "../../codec/types/property.ts";
import type { StoredKind } from "./stored-kind.ts";

/** Generated code that reads the values of a record into an object literal. */
export type RecordReader = (reader: { read(depth: number): unknown }, depth: number) => Record<string, unknown>;

/** Generating code takes as long as it saves on this many records. */
const USES_BEFORE_CODE = 50;
const MAX_COMPILED_SHAPES = 256;

/** Generated code by property names. It outlives collections, because new versions usually have the same shapes. */
const compiled = new Map<string, RecordReader | null>();

/** The property names and the kind that a set of records have in common. */
export class Shape {
  readonly names: readonly string[];
  readonly kind: StoredKind | null;
  #code: RecordReader | null = null;
  #uses = 0;
  #positions: Map<string, number> | null = null;
  #lastName: string;
  #lastPosition = 0;

  /** `names` must not be empty. */
  constructor(names: readonly string[], kind: StoredKind | null) {
    this.kind = kind;
    this.names = names;
    this.#lastName = names[0]!;
  }

  /** Returns the position of a property among the record's values, or -1. */
  positionOf(name: string): number {
    if (name !== this.#lastName) {
      this.#positions ??= new Map(this.names.map((name, i) => [name, i]));
      this.#lastName = name;
      this.#lastPosition = this.#positions.get(name) ?? -1;
    }
    return this.#lastPosition;
  }

  /** Counts a use of the shape. Returns null until it is used often, and if code can't be generated. */
  code(): RecordReader | null {
    if (this.#uses <= USES_BEFORE_CODE && ++this.#uses > USES_BEFORE_CODE) this.#code = compile(this.names);
    return this.#code;
  }
}

function compile(names: readonly string[]): RecordReader | null {
  const quoted = areSparse(names) ? null : quoteKeys(names);
  if (quoted === null) return null;
  const literal = `{ ${quoted.map(name => `${name}: reader.read(depth)`).join(", ")} }`;
  if (!compiled.has(literal)) {
    if (compiled.size >= MAX_COMPILED_SHAPES) compiled.delete(compiled.keys().next().value!);
    compiled.set(literal, makeCode<RecordReader>({}, `return (reader, depth) => (${literal});`));
  }
  return compiled.get(literal)!;
}
