import { areSparse } from "../types/property.ts";
import * as c from "../wire/constants.ts";
import { encodeKey } from "../wire/encoded-keys.ts";
import { makeCode, quoteKeys } from "./code.ts";
import type { Reader } from "./shape-code.ts";

/** Until the engine has optimized it, a reader is slower than the loop that all shapes share. */
export const USES_BEFORE_READER = 2048;
/** A longer reader takes too long to be optimized, and gains little. */
export const MAX_READER_KEYS = 32;
/** Limits on the shapes that share one reader, and on the sum of their keys. */
export const MAX_READER_SHAPES = 6;
const MAX_SHARED_KEYS = 48;

/** A shape of the tree, with the `valueSource` for each value of one of its objects. */
export interface Variant {
  readonly shape: { readonly keys: readonly string[]; readonly path: readonly number[]; keyReader: Reader | null };
  readonly values: readonly string[];
}

/**
 * Gives a shape a `keyReader`, which checks the keys of a plain object and reads its values. At any other key, it hands
 * them to `resume`. Objects that start alike are told apart fastest by one reader, so it also serves `similar` if they fit.
 *
 * @returns the variants that have the newest reader
 */
export function addKeyReader(shape: Variant["shape"], values: readonly unknown[], similar: Variant[]): Variant[] {
  const count = shape.keys.length;
  if (quoteKeys(shape.keys, MAX_READER_KEYS) === null || areSparse(shape.keys)) return similar;
  const others = similar.filter(other => other.shape.keys.length === count);
  const fits = others.length < MAX_READER_SHAPES && (others.length + 1) * count <= MAX_SHARED_KEYS;
  const variants = [...(fits ? others : []), { shape, values: values.map(valueSource) }];
  const nameOf = (variant: Variant) => `s${variants.indexOf(variant)}`;

  /** The code for variants that have the same first `k` keys. */
  function branch(group: Variant[], k: number): string {
    const name = nameOf(group[0]!);
    if (k === count) {
      const properties = quoteKeys(group[0]!.shape.keys)!.map((key, i) => `${key}: v${i}`);
      return `d.p = p; d.shapes?.add(${name}.plain); ${name}.isUsed = true; return { ${properties} };`;
    }
    const cases = [...Map.groupBy(group, variant => variant.shape.keys[k]!)].map(([key, rest]) => {
      const encoded = encodeKey(key);
      const size = encoded.byteLength;
      return `if (p + ${size} < end && ${matchSource(encoded)}) {
        p += ${size}; ${rest[0]!.values[k]}
        ${branch(rest, k + 1)}
      } else `;
    });
    return `${cases.join("")}{ node = ${group[0]!.shape.path[k]}; k = ${k}; }`;
  }

  const reader = compileReader(
    Object.fromEntries(variants.map(variant => [nameOf(variant), variant.shape])),
    count,
    `${branch(variants, 0)} d.p = p; return d.resume(node, [${shape.keys.map((_, k) => `v${k}`)}], k, n);`,
  );
  for (const variant of variants) variant.shape.keyReader = reader;
  return variants;
}

/** Returns a reader of the values after a reference to a shape, with shortcuts for values like these. */
export function valuesReader(keys: readonly string[], values: readonly unknown[]): Reader | null {
  const quoted = quoteKeys(keys, MAX_READER_KEYS);
  if (quoted === null || areSparse(keys)) return null;
  const object = `{ ${quoted.map((key, k) => `${key}: v${k}`)} }`;
  const reads = values.map((value, k) => `if (p >= end) { d.p = p; d.truncated(); } ${valueSource(value, k)}`);
  return compileReader({}, keys.length, `${reads.join(" ")} d.p = p; return ${object};`);
}

function compileReader(variables: Record<string, unknown>, count: number, body: string): Reader | null {
  const names = Array.from({ length: count }, (_, k) => `v${k}`);
  const locals = `const view = d.dataView(), end = d.end; let p = d.p, lead, size, node, k, ${names};`;
  return makeCode(variables, `return (d, n) => { ${locals} ${body} };`);
}

/** Returns code that reads the value at `p < end` into the variable for key `k`, with shortcuts for values like `sample`. */
function valueSource(sample: unknown, k: number): string {
  const shortcuts = shortcutsFor(sample).map(
    ([test, size, value]) => `if (${test} && p + ${size} <= end) { v${k} = ${value}; p += ${size}; } else `,
  );
  return `lead = view.getUint8(p); ${shortcuts.join("")}{ d.p = p; v${k} = d.read(n); p = d.p; }`;
}

/** A test of the value's first byte, `lead`, and expressions for its size and its result. */
type Shortcut = [test: string, size: number | string, value: string];

function shortcutsFor(sample: unknown): Shortcut[] {
  if (sample === null) return [[`lead === ${c.NIL}`, 1, "null"]];
  if (typeof sample === "boolean") return [[`(lead | 1) === ${c.TRUE}`, 1, `lead === ${c.TRUE}`]];
  if (typeof sample === "string" && sample.length < 32) {
    const repeated = `lead === ${c.FIXEXT1} && p + 1 < end && view.getUint8(p + 1) === ${c.EXT_REPEATED_STRING}`;
    return [
      [`(size = lead ^ ${c.FIXSTR}) < 32`, "1 + size", "d.trackString(d.stringAt(p + 1, size))"],
      [repeated, 3, "d.repeatedString(view.getUint8(p + 2), p)"],
    ];
  }
  if (typeof sample === "string") {
    const test = `lead === ${c.STR8} && p + 1 < end`;
    return [[test, "2 + (size = view.getUint8(p + 1))", "d.trackString(d.stringAt(p + 2, size))"]];
  }
  if (typeof sample !== "number") return [];
  const small: Shortcut = ["lead < 128", 1, "lead"];
  if (!Number.isInteger(sample)) return [small, [`lead === ${c.FLOAT64}`, 9, "view.getFloat64(p + 1)"]];
  if (sample > 0xffff) return [small, [`lead === ${c.UINT32}`, 5, "view.getUint32(p + 1)"]];
  return [small, [`lead === ${c.UINT16}`, 3, "view.getUint16(p + 1)"]];
}

const READS = [
  ["getFloat64", 8],
  ["getInt32", 4],
  ["getUint16", 2],
  ["getUint8", 1],
] as const;

/** Returns a condition that the bytes at `p` equal these. It uses the widest reads, of which the last may overlap. */
function matchSource(key: DataView, widest = 8): string {
  const size = key.byteLength;
  const [get, width] = READS.find(([, width]) => width <= Math.min(size, widest))!;
  const offsets = Array.from({ length: Math.ceil(size / width) }, (_, i) => Math.min(i * width, size - width));
  // Equal doubles have the same bytes, except for 0 and -0. UTF-8 is never NaN.
  if (width === 8 && offsets.some(at => key.getFloat64(at, true) === 0)) return matchSource(key, 4);
  return offsets.map(at => `view.${get}(p + ${at}, true) === ${key[get](at, true)}`).join(" && ");
}
