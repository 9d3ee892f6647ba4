import { shortName } from "../codec/automatic/name.ts";
import { OpaqueValue } from "../codec/index.ts";
import { SharedList, SharedMap, SharedSet } from "../collections/index.ts";
import { addAncestor, nameOf, namesOf, standInOf, textOf } from "../collections/json.ts";
import { getOrInsertComputed } from "../runtime/values/maps.ts";
import { Tensor } from "../tensor/index.ts";
import { isTable } from "./arrow.ts";
import { type Cell, Group, rowsOf, uniqueNames } from "./cells.ts";
import type { Collection } from "./collections.ts";
import { keyToJson } from "./json-keys.ts";
import { int64Json, Scalar } from "./scalars.ts";
import { isTemporal, opaqueFields } from "./value-text.ts";
import { isJson, numberJson, writeJson } from "./write-json.ts";

export interface JsonOptions {
  /** Spaces per level. Default: everything on one line. */
  readonly indent?: number;
  /** The maximum number of values, at all levels. */
  readonly maxValues?: number;
  /** The maximum number of characters. Default: the maximum string length. */
  readonly maxLength?: number;
  /** Writes JSON Lines: a line for each element if the result would be an array. */
  readonly lines?: boolean;
}

/**
 * Converts any value to its closest JSON representation. docs/reference/data-formats.md lists the conversions.
 *
 * @throws TypeError if the value contains itself, or has too many parts or characters; RangeError if it is too deep;
 * DecodeError if a collection is damaged
 */
export function toJson(value: unknown, options: JsonOptions = {}): string {
  // Fast path: the native JSON.stringify.
  const { indent, lines, maxValues, maxLength } = options;
  if (!indent && !lines && (maxValues ?? maxLength) === undefined && isJson(value)) return writeJson(value);
  return new Writer(options).value(value) ?? "null";
}

/** Yields the text of `toJson(collection)` entry by entry, so that its length is not limited. */
export function* collectionJson(collection: Collection): Generator<string> {
  let separator = "";
  if (collection instanceof SharedMap && hasDistinctNames(collection)) {
    yield "{";
    for (const [key, value] of collection) {
      if (value === undefined) continue;
      yield `${separator}${JSON.stringify(nameOf(key, stringOf))}:${toJson(value)}`;
      separator = ",";
    }
    yield "}";
    return;
  }
  yield "[";
  for (const member of collection) {
    yield separator + toJson(member);
    separator = ",";
  }
  yield "]";
}

/**
 * Yields a line of JSON for each `[key, value]` pair of a map, or each member of a set or list, which `readCollection`
 * reads back. Calls `onInexact` with the index of each line that would read back as another value.
 */
export function* collectionLines(
  collection: Collection | Map<unknown, unknown> | Set<unknown>,
  onInexact: (index: number) => void,
): Generator<string> {
  let index = 0;
  const jsonOf = (value: unknown) => {
    if (isJson(value)) return writeJson(value);
    onInexact(index);
    return toJson(value);
  };
  const isMap = collection instanceof SharedMap || collection instanceof Map;
  for (const member of collection) {
    if (isMap) yield `${jsonOf([keyToJson((member as unknown[])[0]), (member as unknown[])[1]])}\n`;
    else yield `${jsonOf(collection instanceof SharedList ? member : keyToJson(member))}\n`;
    index++;
  }
}

function hasDistinctNames(map: SharedMap): boolean {
  return map.keys().every(key => {
    const name = nameOf(key, stringOf);
    return name === key || (name !== undefined && !map.has(name));
  });
}

const MAX_LABELS = 1000;
const MAX_STRING_LENGTH = 2 ** 31 - 1;

/** Writes JSON text directly. Going through JavaScript values would reorder integer keys and round decimals. */
class Writer {
  readonly #options: JsonOptions;
  /** The objects that enclose the value being written, for detecting cycles. */
  readonly #ancestors = new Set<object>();
  readonly #uniqueNames = new Map<readonly string[], readonly string[]>();
  readonly #labels = new Map<string, string>();
  #valuesLeft: number;
  /** Characters written so far. Limited because a small table can repeat a long value in millions of rows. */
  #length = 0;
  #depth = 0;

  constructor(options: JsonOptions) {
    this.#options = options;
    this.#valuesLeft = options.maxValues ?? Number.POSITIVE_INFINITY;
  }

  /** Returns a value's JSON, or undefined for `undefined`, so that an enclosing object can omit the property. */
  value(value: unknown): string | undefined {
    if (typeof value === "number") return numberJson(value);
    if (typeof value === "bigint") return String(value);
    const text = isPlain(value) ? undefined : stringOf(value);
    if (text !== undefined) return JSON.stringify(text);
    if (typeof value !== "object" || value === null) return JSON.stringify(value);
    addAncestor(this.#ancestors, value);
    const json = this.#object(value);
    this.#ancestors.delete(value);
    return json;
  }

  #object(value: object): string | undefined {
    if (Array.isArray(value)) return this.#container(value.length, i => this.value(value[i]));
    if (isPlain(value)) return this.#properties(value);
    if (isTable(value)) return this.#cell(rowsOf(value));
    if (value instanceof Tensor) return this.#tensor(value, 0, 0);
    const standIn = standInOf(value, this.#ancestors);
    if (standIn !== undefined) return this.value(standIn);
    if (ArrayBuffer.isView(value)) return this.#elements(value as Uint8Array);
    if (value instanceof SharedList) return this.#sequence(value.length, value.values());
    if (value instanceof Set || value instanceof SharedSet) return this.#sequence(value.size, value.values());
    if (value instanceof Map || value instanceof SharedMap) return this.#map(value);
    if (value instanceof OpaqueValue)
      return this.#properties({ class: shortName(value.class), value: opaqueFields(value) });
    if (value instanceof Blob)
      return this.#properties({ name: (value as File).name, type: value.type, size: value.size });
    const { toJSON } = value as { toJSON?: unknown };
    return typeof toJSON === "function" ? this.value(toJSON.call(value)) : this.#properties(value);
  }

  #properties(object: object): string {
    const keys = Object.keys(object);
    return this.#container(keys.length, i => this.value((object as Record<string, unknown>)[keys[i]!]), keys);
  }

  /** Writes a Map as an object if its keys are distinct strings, otherwise as an array of pairs. */
  #map(map: ReadonlyMap<unknown, unknown>): string {
    this.#checkValues(map.size);
    const names = namesOf(map, stringOf);
    return this.#sequence(map.size, names === undefined ? map.entries() : map.values(), names);
  }

  /** Takes the members from an iterator, so that a shared collection is decoded one entry at a time. */
  #sequence(length: number, members: Iterator<unknown>, keys?: readonly string[]): string {
    return this.#container(length, () => this.value(members.next().value), keys);
  }

  #elements(array: ArrayLike<number | bigint>): string {
    return this.#container(array.length, i => elementJson(array[i]!));
  }

  #tensor(tensor: Tensor, axis: number, offset: number): string {
    const { data, shape, strides } = tensor;
    if (axis === shape.length) return elementJson(data[offset]!);
    return this.#container(shape[axis]!, i => this.#tensor(tensor, axis + 1, offset + i * strides[axis]!));
  }

  #cell(cell: Cell): string {
    // Write NaN and the infinities as strings, because in a table null means a missing value.
    if (typeof cell === "number") return Number.isFinite(cell) ? numberJson(cell) : `"${cell}"`;
    if (typeof cell === "bigint") return int64Json(cell);
    if (cell instanceof Scalar) return cell.json;
    if (cell instanceof Uint8Array) return this.#elements(cell);
    if (!(cell instanceof Group)) return JSON.stringify(cell);
    const keys = cell.names && getOrInsertComputed(this.#uniqueNames, cell.names, uniqueNames);
    return this.#container(cell.length, i => this.#cell(cell.at(i)), keys);
  }

  /** Writes an array, or an object if `keys` is given. */
  #container(length: number, member: (index: number) => string | undefined, keys?: readonly string[]): string {
    this.#checkValues(length);
    this.#valuesLeft -= length;
    const { indent = 0, lines = false, maxLength = MAX_STRING_LENGTH } = this.#options;
    const isLines = lines && this.#depth === 0 && keys === undefined;
    const outer = indent === 0 ? "" : `\n${" ".repeat(indent * this.#depth)}`;
    const inner = indent === 0 ? "" : `${outer}${" ".repeat(indent)}`;
    const members: string[] = [];
    const lengthBefore = this.#length;
    this.#depth++;
    for (let i = 0; i < length; i++) {
      const json = member(i);
      if (json === undefined && keys !== undefined) continue;
      const text = keys === undefined ? (json ?? "null") : this.#label(keys[i]!) + json;
      members.push(text);
      this.#length += text.length;
      if (this.#length > maxLength)
        throw new TypeError(`the value is too long for JSON, at over ${maxLength} characters`);
    }
    this.#length = lengthBefore;
    this.#depth--;
    if (isLines) return members.join("\n");
    const body = members.length === 0 ? "" : inner + members.join(`,${inner}`) + outer;
    return keys === undefined ? `[${body}]` : `{${body}}`;
  }

  #checkValues(count: number): void {
    if (count > this.#valuesLeft) throw new TypeError("the value has too many parts for JSON");
  }

  /** Returns a quoted key followed by a colon. Caches up to `MAX_LABELS` results, because rows repeat their keys. */
  #label(key: string): string {
    let label = this.#labels.get(key);
    if (label === undefined) {
      label = `${JSON.stringify(key)}${this.#options.indent ? ": " : ":"}`;
      if (this.#labels.size < MAX_LABELS) this.#labels.set(key, label);
    }
    return label;
  }
}

/** Returns the string that represents a value in JSON, or undefined if it is not represented as a string. */
function stringOf(value: unknown): string | undefined {
  if (typeof value === "string") return value;
  if (typeof value !== "object" || value === null || value instanceof RegExp) return textOf(value);
  if (Symbol.for("plasmid.ref") in value) return String(value);
  if (value instanceof Date || value instanceof URL || isTemporal(value)) return (value as Date).toJSON() ?? undefined;
  return undefined;
}

function isPlain(value: unknown): boolean {
  return (
    Array.isArray(value) ||
    (typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype)
  );
}

function elementJson(element: number | bigint): string {
  return typeof element === "bigint" ? int64Json(element) : numberJson(element);
}
