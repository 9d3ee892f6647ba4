import { isAffordable, makeCode, quoteKeys } from "../../codec/jit/code.ts";
import { areSparse } from "../../codec/types/property.ts";
import * as f from "../format.ts";
import type { AsciiWindow } from "./ascii-window.ts";
import type { Cursor } from "./cursor.ts";
import type { StoredKind } from "./stored-kind.ts";

/** Records to read before generated code pays for its compilation, and before its inlined version does. */
const USES_BEFORE_CODE = 50;
export const USES_BEFORE_INLINING = 10_000;

/** The property names and the kind that a set of records have in common. */
export class StoredShape {
  readonly names: readonly string[];
  readonly kind: StoredKind | null;
  #code: RecordReader | null = null;
  #uses = 0;
  /** The number of uses at which to ask for code again. */
  #due = USES_BEFORE_CODE;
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
    if (this.#uses < this.#due && ++this.#uses === this.#due) {
      const uses = this.#uses;
      this.#code = recordReaderOf(this.names, uses) ?? this.#code;
      const next = isAffordable(uses) ? USES_BEFORE_INLINING : 2 * uses;
      this.#due = uses < USES_BEFORE_INLINING ? Math.min(next, USES_BEFORE_INLINING) : next;
    }
    return this.#code;
  }
}

/** The members of `ValueReader` that generated code uses. */
interface Reader extends Cursor {
  /** The frequent strings that have been loaded. */
  readonly strings: readonly (string | undefined)[];
  readonly ascii: AsciiWindow;
  read(depth: number): unknown;
}

/** Generated code that reads the values of a record into an object literal. */
export type RecordReader = (reader: Reader, depth: number) => Record<string, unknown>;

const MAX_COMPILED_SHAPES = 256;

/** Generated code by property names. It outlives collections, because new versions usually have the same shapes. */
const compiled = new Map<string, { readonly code: RecordReader | null; readonly isInlined: boolean }>();

/** Returns null if code can't be generated. Inlined code is faster, but takes several times as long to compile. */
function recordReaderOf(names: readonly string[], uses: number): RecordReader | null {
  const isInlined = uses >= USES_BEFORE_INLINING;
  const quoted = areSparse(names) ? null : quoteKeys(names);
  if (quoted === null) return null;
  const literal = `{ ${quoted.map((name, i) => `${name}: v${i}`).join(", ")} }`;
  const known = compiled.get(literal);
  if (known !== undefined && (known.isInlined || !isInlined)) return known.code;
  if (!isAffordable(uses)) return known?.code ?? null;
  if (compiled.size >= MAX_COMPILED_SHAPES) compiled.delete(compiled.keys().next().value!);
  const values = names.map((_, i) => `v${i}`);
  const body = isInlined
    ? `const { bytes, view, end, strings, ascii } = reader;
       let { p } = reader, tag, next;
       ${values.map(readInto).join("")}
       reader.p = p;`
    : values.map(value => `const ${value} = reader.read(depth);`).join("");
  const code = makeCode<RecordReader>({}, `return (reader, depth) => { ${body} return ${literal}; };`);
  compiled.set(literal, { code, isInlined });
  return code;
}

/**
 * Each property has its own copy of the common cases. It usually has the same type in all records, so the processor
 * predicts these branches, and the compiler drops the unused ones. Damaged values are left to `read`.
 */
function readInto(value: string): string {
  return `
    let ${value};
    tag = p < end ? bytes[p] : 0xff;
    if (tag < ${f.SHORT_ASCII}) {
      ${value} = tag;
      p++;
    } else if (tag < ${f.FREQUENT_STRING} && (next = p + tag - ${f.SHORT_ASCII - 1}) <= end) {
      ${value} = ascii.read(bytes, p + 1, p = next);
    } else if (
      (tag & ${~f.TAG_PAYLOAD}) === ${f.FREQUENT_STRING} && p + 2 <= end &&
      (${value} = strings[(tag & ${f.TAG_PAYLOAD}) << 8 | bytes[p + 1]]) !== undefined
    ) {
      p += 2;
    } else if (tag === ${f.FLOAT64} && p + 9 <= end) {
      ${value} = view.getFloat64(p + 1, true);
      p += 9;
    } else if (tag === ${f.INT16} && p + 3 <= end) {
      ${value} = view.getInt16(p + 1, true);
      p += 3;
    } else if (tag === ${f.ASCII} && p + 1 < end && bytes[p + 1] < 0x80 && (next = p + 2 + bytes[p + 1]) <= end) {
      ${value} = ascii.read(bytes, p + 2, p = next);
    } else if (tag === ${f.NULL}) {
      ${value} = null;
      p++;
    } else {
      reader.p = p;
      ${value} = reader.read(depth);
      p = reader.p;
    }`;
}
