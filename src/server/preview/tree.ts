import { types } from "node:util";
import { isPlainObject } from "../../base/arguments.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import { shortName } from "../../codec/automatic/name.ts";
import { OpaqueName, OpaqueValue } from "../../codec/index.ts";
import { keptClassOf, keysWithoutHints } from "../../codec/inspect/kept-names.ts";
import { textFormOf } from "../../codec/registry/by-prototype.ts";
import { isTable } from "../../formats/arrow.ts";
import { NestedCell, rowsOf } from "../../formats/cells.ts";
import { type Collection, describeCollection, isCollection, lazyEntries } from "../../formats/collections.ts";
import { isNumeric } from "../../formats/data-formats.ts";
import { Scalar } from "../../formats/scalars.ts";
import { elementAt, opaqueFields, primitiveText } from "../../formats/value-text.ts";
import { ObjectRef } from "../../object/ref.ts";
import { Tensor } from "../../tensor/index.ts";
import type { PreviewNode } from "./types.ts";

/** Maximum children shown per value. */
const MAX_CHILDREN = 100;
/** Default for the maximum nodes in the whole tree. */
const MAX_NODES = 2000;
export const MAX_ROOT_TEXT_LENGTH = 10_000;
/** The strings in errors are shown in full, up to this many characters in all for each node that the tree may have. */
const ERROR_TEXT_PER_NODE = 500;
/** Maximum bytes decoded from the entries of all collections in the tree. More would block the event loop. */
const MAX_DECODED_BYTES = 2 ** 21;

type Entry = readonly [key: string, value: unknown];

interface Container {
  type: string;
  count: number;
  entries(remaining: { bytes: number }): Generator<Entry>;
}

/** Stands in for an entry of a collection that exceeds the limit. */
class Skipped {
  constructor(readonly bytes: number) {}
}

/** Builds the preview tree breadth-first, so that a large first child does not crowd out its siblings. */
export function treeOf(value: unknown, maxNodes = MAX_NODES): PreviewNode {
  const root: PreviewNode =
    typeof value === "string" ? { type: "text", text: truncate(value, MAX_ROOT_TEXT_LENGTH) } : nodeOf(value);
  const queue = [{ node: root, value, isInError: false }];
  // Expand each object only once, which also handles cycles.
  const seen = new Set<unknown>();
  let left = maxNodes;
  const remaining = { bytes: MAX_DECODED_BYTES };
  let errorTextLeft = maxNodes * ERROR_TEXT_PER_NODE;
  for (const { node, value, ...parent } of queue) {
    const isInError = parent.isInError || value instanceof Error;
    const container = containerOf(value);
    if (container === undefined || container.count === 0) continue;
    if (seen.has(value)) {
      node.text = "shown above";
      continue;
    }
    seen.add(value);
    node.parts = [];
    for (const [key, child] of container.entries(remaining).take(Math.min(MAX_CHILDREN, left))) {
      left--;
      const childNode = { key: truncate(key), ...nodeOf(child) };
      if (isInError && typeof child === "string") {
        childNode.text = truncate(child, Math.max(MAX_TEXT_LENGTH, errorTextLeft));
        errorTextLeft -= childNode.text.length;
      }
      node.parts.push(childNode);
      queue.push({ node: childNode, value: child, isInError });
    }
    const more = container.count - node.parts.length;
    if (more > 0) node.more = more;
  }
  return root;
}

function nodeOf(value: unknown): PreviewNode {
  if (value instanceof ObjectRef) return { type: "ref", ref: value.toString() };
  const container = containerOf(value);
  if (container !== undefined) return { type: container.type };
  if (value === null) return { type: "null" };
  if (value instanceof Skipped) return { type: `${formatBytes(value.bytes)}, not shown` };
  if (value instanceof Scalar) return { type: "cell", text: value.text };
  if (value instanceof OpaqueName) return { type: "function", text: textOf(value) };
  if (typeof value === "object") return { type: classOf(value), text: textOf(value) };
  return typeof value === "string"
    ? { type: "text", text: truncate(value) }
    : { type: typeof value, text: textOf(value) };
}

function classOf(value: object, builtIn: string = value.constructor?.name ?? "object"): string {
  return truncate(keptClassOf(value) ?? builtIn);
}

/** Describes a container and its children; undefined for any other value. */
function containerOf(value: unknown): Container | undefined {
  if (typeof value !== "object" || value === null || value instanceof ObjectRef) return undefined;
  if (Array.isArray(value)) {
    const { length } = value;
    return { type: `${classOf(value, "array")}, ${length}`, count: length, entries: () => numbered(value) };
  }
  if (value instanceof Map) {
    return { type: `${classOf(value, "Map")}, ${value.size}`, count: value.size, entries: () => keyed(value) };
  }
  if (value instanceof Set)
    return { type: `${classOf(value, "Set")}, ${value.size}`, count: value.size, entries: () => numbered(value) };
  if (isCollection(value)) {
    const { type, size } = describeCollection(value);
    return { type: `${type}, ${size}`, count: size, entries: remaining => decoded(value, remaining) };
  }
  if (isTable(value)) {
    const { numRows } = value;
    return { type: `table, ${numRows}`, count: numRows, entries: () => members(rowsOf(value)) };
  }
  if (value instanceof NestedCell) {
    const { length, names } = value;
    return { type: `${names ? "struct" : "list"}, ${length}`, count: length, entries: () => members(value) };
  }
  if (value instanceof OpaqueValue) {
    const fields = opaqueFields(value);
    // A reducer or a serializer may have stored anything.
    return recordOf(classOf(value), isPlainObject(fields) ? fields : { value: fields });
  }
  if (value instanceof Error) return recordOf(classOf(value), value, errorKeysOf(value));
  if (!isPlainObject(value)) return undefined;
  const keys = Object.keys(value);
  return recordOf(classOf(value, `object, ${keys.length}`), value, keys);
}

function recordOf(type: string, value: object, keys: readonly string[] = Object.keys(value)): Container {
  return { type, count: keys.length, entries: () => ownEntries(value, keys) };
}

/** The message comes first, and the stack last. A DOMException inherits its name and message. */
function errorKeysOf(error: Error): string[] {
  const own = keysWithoutHints(error).filter(key => key !== "stack");
  const first = error instanceof DOMException ? ["name", "message"] : ["message"];
  return [...new Set([...first, ...own, ...(error.stack ? ["stack"] : [])])];
}

function* numbered(values: Iterable<unknown>): Generator<Entry> {
  let at = 0;
  for (const value of values) yield [String(at++), value];
}

function* members({ length, at, names }: NestedCell): Generator<Entry> {
  for (let i = 0; i < length; i++) yield [names?.[i] ?? String(i), at(i)];
}

function* keyed(map: Map<unknown, unknown>): Generator<Entry> {
  for (const [key, value] of map) yield [textOf(key), value];
}

function* decoded(collection: Collection, remaining: { bytes: number }): Generator<Entry> {
  for (const { key, bytes, read } of lazyEntries(collection)) {
    const fits = bytes <= remaining.bytes;
    if (fits) remaining.bytes -= bytes;
    yield [textOf(key), fits ? read() : new Skipped(bytes)];
  }
}

function* ownEntries(value: object, keys: readonly string[]): Generator<Entry> {
  for (const key of keys) yield [key, Reflect.get(value, key)];
}

export const MAX_TEXT_LENGTH = 200;

export function truncate(text: string, maxLength = MAX_TEXT_LENGTH): string {
  return text.length <= maxLength ? text : `${text.slice(0, maxLength)}…`;
}

/** Formats a value on one line, without invoking its getters. */
function textOf(value: unknown): string {
  if (typeof value === "string") return truncate(value);
  if (typeof value !== "object" || value === null || types.isBoxedPrimitive(value))
    return truncate(primitiveText(value));
  const text = textFormOf(value) ?? (value instanceof Date ? "invalid date" : undefined);
  if (text !== undefined) return truncate(text);
  if (value instanceof Tensor)
    return `${value.dtype} [${value.shape.join(", ")}]: ${firstElements(value.size, i => elementAt(value, i))}`;
  if (isNumeric(value)) return firstElements(value.length, i => value[i]);
  if (value instanceof OpaqueName) return truncate(shortName(value));
  // Bun.inspect would show the encoding of an instance, and for an error it reads the file that the stack names.
  const isFlat = Array.isArray(value) && value.every(element => typeof element !== "object");
  const container = isFlat ? undefined : containerOf(value);
  // A Map could be its own key.
  if (container !== undefined) return value instanceof Map ? container.type : truncate(lineOf(container));
  return truncate(Bun.inspect(value, { depth: 2 }).replace(/\s+/g, " "));
}

/** Formats a container that is the key of a Map, without its nested containers. */
function lineOf({ type, entries }: Container): string {
  const members = Array.from(entries({ bytes: 0 }).take(MAX_CHILDREN), ([key, member]) => {
    const node = nodeOf(member);
    return `${key}: ${node.text ?? node.ref ?? node.type}`;
  });
  return `${type} { ${members.join(", ")} }`;
}

function firstElements(length: number, at: (index: number) => unknown): string {
  const first = Array.from({ length: Math.min(10, length) }, (_, i) => primitiveText(at(i)));
  return `${first.join(", ")}${length > first.length ? ", …" : ""}`;
}
