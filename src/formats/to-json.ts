import { shortName } from "../codec/automatic/name.ts";
import { OpaqueValue } from "../codec/index.ts";
import { textFormOf } from "../codec/registry/by-prototype.ts";
import { isRawJSON } from "../codec/types/raw-json.ts";
import { SharedList, SharedMap, SharedSet } from "../collections/index.ts";
import { addAncestor, nameOf, namesOf, standInOf, textOf } from "../collections/json.ts";
import { isOrdinaryArray } from "../runtime/values/object-size.ts";
import { Tensor } from "../tensor/index.ts";
import { isTable } from "./arrow.ts";
import { type Cell, NestedCell, rowsOf, uniqueNames } from "./cells.ts";
import type { Collection } from "./collections.ts";
import { keyToJson } from "./json-keys.ts";
import { int64Json, Scalar } from "./scalars.ts";
import { opaqueFields } from "./value-text.ts";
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
  /** Throws instead of omitting data, or writing null for it. */
  readonly isLossless?: boolean;
}

/** JSON would omit a part of the value, or give it another meaning. */
export class JsonLossError extends TypeError {}

/**
 * Converts any value to its closest JSON representation. docs/reference/data-formats.md lists the conversions.
 *
 * @throws TypeError if the value contains itself, or has too many parts or characters; RangeError if it is too deep;
 * JsonLossError; DecodeError if a collection is damaged
 */
export function toJson(value: unknown, options: JsonOptions = {}): string {
  // Fast path: the native JSON.stringify.
  const { indent, lines, maxValues, maxLength } = options;
  if (!indent && !lines && (maxValues ?? maxLength) === undefined && isJson(value)) return writeJson(value);
  return new Writer(options).value(value) ?? "null";
}

/** Yields the text of `toJson(collection)` entry by entry, so that its length is not limited. */
export function* collectionJson(collection: Collection, options: JsonOptions = {}): Generator<string> {
  let separator = "";
  if (collection instanceof SharedMap && hasDistinctNames(collection)) {
    yield "{";
    for (const [key, value] of collection) {
      if (value === undefined && options.isLossless) throw lossOf("an entry whose value is undefined");
      if (value === undefined) continue;
      yield `${separator}${JSON.stringify(nameOf(key, stringOf))}:${toJson(value, options)}`;
      separator = ",";
    }
    yield "}";
    return;
  }
  yield "[";
  for (const member of collection) {
    yield separator + toJson(member, options);
    separator = ",";
  }
  yield "]";
}

/**
 * Yields a line of JSON for each `[key, value]` pair of a map, or each member of a set or list, which `readCollection`
 * reads back. @throws JsonLossError if `isExact`, and a line would read back as another value
 */
export function* collectionLines(
  collection: Collection | Map<unknown, unknown> | Set<unknown>,
  isExact: boolean,
): Generator<string> {
  let line = 1;
  const jsonOf = (value: unknown) => {
    if (isJson(value)) return writeJson(value);
    if (isExact) throw new JsonLossError(`line ${line} would read back changed: JSON lacks a type in it, such as Date`);
    return toJson(value);
  };
  const isMap = collection instanceof SharedMap || collection instanceof Map;
  for (const member of collection) {
    if (isMap) yield `${jsonOf([keyToJson((member as unknown[])[0]), (member as unknown[])[1]])}\n`;
    else yield `${jsonOf(collection instanceof SharedList ? member : keyToJson(member))}\n`;
    line++;
  }
}

function hasDistinctNames(map: SharedMap): boolean {
  return map.keys().every(key => {
    const name = nameOf(key, stringOf);
    return name === key || (name !== undefined && !map.has(name));
  });
}

function lossOf(what: string): JsonLossError {
  return new JsonLossError(`the value contains ${what}, which JSON cannot express`);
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
    if (typeof value === "number") return this.#element(value);
    if (value === undefined && this.#depth === 0) this.#lose("undefined");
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
    if (Array.isArray(value)) {
      if (this.#options.isLossless && !isOrdinaryArray(value)) {
        if (Object.keys(value).length > value.length) this.#lose("a property of an array");
        this.#checkSymbols(value);
      }
      return this.#container(value.length, i => this.#member(value[i]));
    }
    if (isPlain(value)) return this.#properties(value);
    if (isRawJSON(value)) return value.rawJSON;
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
    if (value instanceof Blob) {
      this.#lose("the bytes of a Blob");
      return this.#properties({ name: (value as File).name, type: value.type, size: value.size });
    }
    if (value instanceof Date) this.#lose("an invalid Date");
    const { toJSON } = value as { toJSON?: unknown };
    if (typeof toJSON === "function") return this.value(toJSON.call(value));
    // Built-in classes such as those of Intl keep their state out of their properties.
    if (Symbol.toStringTag in value) this.#lose(`an instance of ${value[Symbol.toStringTag]}`);
    return this.#properties(value);
  }

  #lose(what: string): void {
    if (this.#options.isLossless) throw lossOf(what);
  }

  /** Unlike a missing property, a missing element or entry is not the same as an undefined one. */
  #member(value: unknown): string | undefined {
    if (value === undefined) this.#lose("undefined");
    return this.value(value);
  }

  #element(element: number | bigint): string {
    if (typeof element === "bigint") return int64Json(element);
    if (!Number.isFinite(element)) this.#lose(String(element));
    return numberJson(element);
  }

  #checkSymbols(object: object): void {
    if (this.#options.isLossless && Object.getOwnPropertySymbols({ ...object }).length > 0) this.#lose("a symbol key");
  }

  #properties(object: object): string {
    this.#checkSymbols(object);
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
    return this.#container(length, () => this.#member(members.next().value), keys);
  }

  #elements(array: ArrayLike<number | bigint>): string {
    return this.#container(array.length, i => this.#element(array[i]!));
  }

  #tensor(tensor: Tensor, axis: number, offset: number): string {
    const { data, shape, strides } = tensor;
    if (axis === shape.length) return this.#element(data[offset]!);
    return this.#container(shape[axis]!, i => this.#tensor(tensor, axis + 1, offset + i * strides[axis]!));
  }

  #cell(cell: Cell): string {
    // Write NaN and the infinities as strings, because in a table null means a missing value.
    if (typeof cell === "number") return Number.isFinite(cell) ? numberJson(cell) : `"${cell}"`;
    if (typeof cell === "bigint") return int64Json(cell);
    if (cell instanceof Scalar) return cell.json ?? failInvalidText();
    if (cell instanceof Uint8Array) return this.#elements(cell);
    if (!(cell instanceof NestedCell)) return JSON.stringify(cell);
    const keys = cell.names && this.#uniqueNames.getOrInsertComputed(cell.names, uniqueNames);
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
  if (typeof value !== "object" || value === null) return textOf(value);
  if (Symbol.for("plasmid.ref") in value) return String(value);
  return textFormOf(value);
}

function isPlain(value: unknown): boolean {
  return (
    Array.isArray(value) ||
    (typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype)
  );
}

function failInvalidText(): never {
  throw new TypeError("the table has a string that is not valid UTF-8, which JSON cannot express");
}
