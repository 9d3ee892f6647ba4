import { definesShape } from "../shapes/keys.ts";
import * as c from "../wire/constants.ts";
import { envelopeOf } from "../wire/envelope.ts";
import { DecodeError, withPath } from "../wire/errors.ts";
import { formatOf } from "../wire/header.ts";
import { formatPath } from "../wire/path.ts";
import { Bytes } from "./bytes.ts";
import { type How, type Item, readItem } from "./item.ts";
import { Tables } from "./tables.ts";

/** A node in a message's tree. */
export interface TreeNode {
  /** Path segment from its parent: `.name`, `[3]`. */
  readonly step: string;
  readonly type: string;
  readonly preview: string | null;
  readonly how: How;
  /** Bytes in the message, including children. */
  bytes: number;
  /** Bytes out of band, including children; NaN if the buffers were not provided. */
  shared: number;
  readonly parts: TreeNode[];
  /** Number of children omitted from `parts`. */
  hidden: number;
}

export interface MessageTree {
  /** Whether the message contains back references. */
  readonly isGraph: boolean;
  readonly root: TreeNode;
}

export interface TreeOptions {
  /** Maximum depth to keep. Deeper nodes only count towards their ancestors' sizes. */
  depth: number;
  /** Maximum number of children to keep per node. */
  items: number;
  /** The out-of-band buffers, used only for their sizes. */
  buffers?: ArrayLike<{ readonly byteLength: number }>;
}

/** Upper bound for `TreeOptions.depth`, because trees are printed recursively. */
const MAX_DEPTH = 1000;

interface Level {
  readonly item: Item;
  readonly node: TreeNode;
  readonly start: number;
  next: number;
  /** The values of the previous child (`key`) and the current one (`last`). In a map, `key` names the current value. */
  key: unknown;
  last: unknown;
  /** The keys so far, if the item defines a shape. */
  readonly keys: string[] | null;
}

/** The state of one `readTree` call. */
interface Reading extends TreeOptions {
  /** Null in format 1. */
  readonly tables: Tables | null;
}

/**
 * Parses a message's structure without decoding it: needs no classes, runs no code, and uses bounded memory.
 *
 * @throws DecodeError if the message is invalid
 */
export function readTree(message: Uint8Array, options: TreeOptions): MessageTree {
  const bytes = new Bytes(message);
  if (message.length === 0) bytes.fail("the message is empty");
  bytes.p = envelopeOf(message)?.start ?? 0;
  const tables = formatOf(message, bytes.p) === 1 ? null : new Tables();
  const isGraph = openGraph(bytes);
  const stack: Level[] = [];
  const reading = { ...options, depth: Math.min(options.depth, MAX_DEPTH), tables };
  try {
    const root = enter(bytes, stack, "", reading);
    while (stack.length > 0) advance(bytes, stack, reading);
    if (bytes.p !== message.length) bytes.fail("trailing bytes after the value");
    return { isGraph, root };
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    const path = formatPath(stack.map(({ item, next, key }) => (next === 0 ? "" : item.step(next - 1, key))));
    throw withPath(error, error.path, path);
  }
}

/** Describes a message's value, like `array, 3 elements`, without reading its contents. @throws DecodeError */
export function rootTypeOf(message: Uint8Array): string {
  const bytes = new Bytes(message);
  bytes.p = envelopeOf(message)?.start ?? 0;
  openGraph(bytes);
  // The code of a long extension follows its lead and its size.
  const code = message[bytes.p] === c.EXT32 ? message[bytes.p + 5] : undefined;
  if (message[bytes.p] === c.STR32 || code === c.EXT_WIDE_TEXT) return "string";
  const { type } = readItem(bytes);
  if (code !== c.EXT_PACKED_ARRAY && code !== c.EXT_PACKED_SET && code !== c.EXT_PACKED_MAP) return type;
  // The first list has the length. In a dictionary, the list of indexes does.
  const list = readItem(bytes);
  const isDictionary = list.step(0, undefined) === ".entries()";
  if (isDictionary) for (let left = 1; left > 0; left--) left += readItem(bytes).count;
  return type + (/, \d+ elements?$/.exec((isDictionary ? readItem(bytes) : list).type)?.[0] ?? "");
}

function openGraph(bytes: Bytes): boolean {
  const start = bytes.p;
  const lead = bytes.bytes[start] ?? 0;
  if (lead < c.EXT8 || lead > c.EXT32) return false;
  const { size } = bytes.token();
  const available = bytes.bytes.length - bytes.p - 1;
  if (bytes.bytes[bytes.p] !== c.EXT_GRAPH) {
    bytes.p = start;
    return false;
  }
  if (size > available) bytes.fail(`the message is cut off: ${size} bytes declared, ${available} present`);
  if (size < available) bytes.fail("trailing bytes after the value", bytes.p + 1 + size);
  bytes.p++;
  const version = bytes.uint(1);
  if (version !== 1 && version !== 2)
    bytes.fail(`format version ${version}; this decoder supports 1 to 3`, bytes.p - 1);
  return version === 1 || bytes.uint(1) === c.FLAG_GRAPH;
}

function advance(bytes: Bytes, stack: Level[], reading: Reading): void {
  const level = stack.at(-1)!;
  const { item, node } = level;
  if (level.next === item.count) {
    if (item.end >= 0 && bytes.p !== item.end)
      bytes.fail("extension contents don't match the declared size", level.start);
    node.bytes = bytes.p - level.start;
    if (level.keys !== null) reading.tables?.addShape({ type: item.type, keys: level.keys });
    stack.pop();
    const parent = stack.at(-1);
    if (parent !== undefined) parent.node.shared += node.shared;
    return;
  }
  const index = level.next++;
  level.key = level.last;
  enter(bytes, stack, item.step(index, level.key), reading);
}

/** Reads an item and adds it to the container at the top of the stack. */
function enter(bytes: Bytes, stack: Level[], step: string, reading: Reading): TreeNode {
  const start = bytes.p;
  const parent = stack.at(-1);
  const { tables } = reading;
  const item = readItem(bytes, tables);
  if (tables !== null) number(item, parent, tables);
  const { type, preview, how } = item;
  const shared = item.buffer < 0 ? 0 : (reading.buffers?.[item.buffer]?.byteLength ?? Number.NaN);
  const node: TreeNode = { step, type, preview, how, bytes: bytes.p - start, shared, parts: [], hidden: 0 };
  if (parent !== undefined) {
    parent.last = item.value;
    keep(node, item, parent, stack.length, reading);
  }
  if (item.count > 0) {
    const keys = tables !== null && definesShape((item.count - (item.firstKey ?? item.count)) / 2) ? [] : null;
    stack.push({ item, node, start, next: 0, key: undefined, last: undefined, keys });
  } else if (parent !== undefined) parent.node.shared += shared;
  return node;
}

/** Adds an item to the table of strings, and to the shape that its parent defines. */
function number({ value, how }: Item, parent: Level | undefined, tables: Tables): void {
  const index = (parent?.next ?? 0) - 1;
  const isKey = index % 2 === 0 && index >= (parent?.item.firstKey ?? Number.POSITIVE_INFINITY);
  if (isKey) parent?.keys?.push(String(value));
  // The keys of a plain map take no number, unlike those inside an extension.
  const isPlainKey = isKey && parent?.item.end === -1;
  if (typeof value === "string" && how !== "again" && !isPlainKey) tables.addString(value);
}

/** Adds a node to its parent, within the limits. Keys are skipped, because they appear in their values' paths. */
function keep(node: TreeNode, item: Item, parent: Level, depth: number, options: TreeOptions): void {
  const isKey = node.step === "" && item.count === 0 && item.buffer < 0;
  if (isKey) return;
  if (depth <= options.depth && parent.node.parts.length < options.items) parent.node.parts.push(node);
  else parent.node.hidden++;
}
