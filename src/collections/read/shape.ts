import { type RecordReader, recordReaderOf } from "./record-code.ts";
import type { StoredKind } from "./stored-kind.ts";

/** Records to read before generated code pays for its compilation, and before its inlined version does. */
const USES_BEFORE_CODE = 50;
export const USES_BEFORE_INLINING = 10_000;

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
    if (this.#uses < USES_BEFORE_INLINING) {
      const isHot = ++this.#uses === USES_BEFORE_INLINING;
      if (isHot || this.#uses === USES_BEFORE_CODE) this.#code = recordReaderOf(this.names, isHot);
    }
    return this.#code;
  }
}
