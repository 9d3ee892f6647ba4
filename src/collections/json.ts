// What `JSON.stringify` writes for a collection. `formats/to-json.ts` applies the same rules, but writes text, because
// JavaScript values would reorder integer keys and round decimals.

import * as types from "node:util/types";
import { asInvalid } from "../base/arguments.ts";
import { REDUCE } from "../codec/classes/serializers.ts";
import { textFormOf } from "../codec/registry/by-prototype.ts";
import { isRawJSON, rawJSON } from "../codec/types/raw-json.ts";

/** Returns the string that represents a value in JSON, if one does. */
type StringOf = (value: unknown) => string | undefined;

/** A Tensor or an Arrow table. Matched by shape, because this layer can't import their modules. */
interface Tabular {
  readonly schema?: unknown;
  toArray(): unknown;
}

/** Returns the JSON form of a Map or SharedMap: an object if the keys are distinct names, otherwise a list of pairs. */
export function mapJson(map: ReadonlyMap<unknown, unknown>, ancestors = new Set<object>()): object {
  const names = namesOf(map, stringOf);
  if (names === undefined) return listJson(map, ancestors);
  return Object.fromEntries(Array.from(map.values(), (value, i) => [names[i], jsonOf(value, ancestors)]));
}

export function listJson(members: Iterable<unknown>, ancestors = new Set<object>()): unknown[] {
  return Array.from(members, member => jsonOf(member, ancestors));
}

/** Returns the names of a map's keys in a JSON object, or undefined if the map must be a list of pairs. */
export function namesOf(map: ReadonlyMap<unknown, unknown>, stringOf: StringOf): string[] | undefined {
  const names = Array.from(map.keys(), key => nameOf(key, stringOf));
  return names.includes(undefined) || new Set(names).size < names.length ? undefined : (names as string[]);
}

export function nameOf(key: unknown, stringOf: StringOf): string | undefined {
  if (typeof key === "bigint") return Number.isSafeInteger(Number(key)) ? undefined : String(key);
  return typeof key === "number" ? undefined : stringOf(key);
}

function stringOf(key: unknown): string | undefined {
  const json = hasToJson(key) ? key.toJSON("") : (textOf(key) ?? key);
  return typeof json === "string" ? json : undefined;
}

/** Adds an object to those that enclose the value being converted. @throws TypeError if it is one of them */
export function addAncestor(ancestors: Set<object>, value: object): void {
  if (ancestors.has(value)) throw asInvalid(new TypeError("the value contains itself, which JSON cannot express"));
  ancestors.add(value);
}

/** Returns the value that stands for a buffer, a boxed primitive or an error in JSON, and undefined for other objects. */
export function standInOf(value: object, ancestors: ReadonlySet<object>): unknown {
  if (value instanceof ArrayBuffer) return new Uint8Array(value);
  if (value instanceof DataView) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  if (types.isBoxedPrimitive(value)) return value.valueOf();
  if (!(value instanceof Error)) return undefined;
  const { name, message, cause, errors } = value as AggregateError;
  // A chain of causes may be circular. Cut it off rather than throwing.
  return { name, message, ...(value as object), cause: ancestors.has(cause as object) ? undefined : cause, errors };
}

/** Replaces the parts of a value that `JSON.stringify` would reject, or write without their contents. */
function jsonOf(value: unknown, ancestors: Set<object>): unknown {
  // Applications often give BigInt a `toJSON`, too.
  if (typeof value === "bigint" && !hasToJson(value))
    return Number.isSafeInteger(Number(value)) ? Number(value) : rawJSON(String(value));
  const text = textOf(value);
  if (text !== undefined || typeof value !== "object" || value === null) return text ?? value;
  addAncestor(ancestors, value);
  const json = objectJson(value, ancestors);
  ancestors.delete(value);
  return json;
}

function objectJson(value: object, ancestors: Set<object>): unknown {
  if (Array.isArray(value) || value instanceof Set) return listJson(value, ancestors);
  if (value instanceof Map) return mapJson(value, ancestors);
  if (types.isTypedArray(value)) return Array.from<unknown, unknown>(value, elementJson);
  if (isTabular(value)) return value.schema ? jsonOf(value.toArray(), ancestors) : elementJson(value.toArray());
  const standIn = standInOf(value, ancestors);
  if (standIn !== undefined) return jsonOf(standIn, ancestors);
  if (value instanceof Date || isRawJSON(value)) return value;
  // This covers refs and nested collections.
  const own = hasToJson(value) ? value.toJSON("") : value;
  if (own !== value) return jsonOf(own, ancestors);
  return Object.fromEntries(Object.entries(value).map(([name, child]) => [name, jsonOf(child, ancestors)]));
}

/** Converts an element of a typed array, or nested arrays of them. */
function elementJson(element: unknown): unknown {
  if (Array.isArray(element)) return element.map(elementJson);
  return typeof element === "number" || Number.isSafeInteger(Number(element)) ? Number(element) : String(element);
}

export function textOf(value: unknown): string | undefined {
  if (typeof value === "symbol" || typeof value === "function") return String(value);
  return typeof value === "object" && value !== null && !hasToJson(value) ? textFormOf(value) : undefined;
}

function hasToJson(value: unknown): value is { toJSON(key: string): unknown } {
  return typeof (value as { toJSON?: unknown } | null | undefined)?.toJSON === "function";
}

function isTabular(value: object): value is Tabular {
  return REDUCE in value && "toArray" in value && ("strides" in value || "schema" in value);
}
