import { type Item, readItem } from "../scan/item.ts";
import { Scanner, stepOf } from "../scan/scanner.ts";
import * as c from "../wire/constants.ts";
import { DecodeError, withPath } from "../wire/errors.ts";
import { formatPath } from "../wire/path.ts";

/** A node in a message's tree. */
export interface TreeNode extends Pick<Item, "type" | "preview" | "how"> {
  /** Path segment from its parent: `.name`, `[3]`. */
  readonly step: string;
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

/**
 * Parses a message's structure without decoding it: needs no classes, runs no code, and uses bounded memory.
 *
 * @throws DecodeError if the message is invalid
 */
export function readTree(message: Uint8Array, options: TreeOptions): MessageTree {
  const scanner = new Scanner(message);
  try {
    const root = readNodes(scanner, options);
    if (scanner.p !== message.length) scanner.fail("trailing bytes after the value");
    return { isGraph: scanner.isGraph, root };
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw withPath(error, error.path, formatPath(scanner.stack.map(stepOf)));
  }
}

function readNodes(scanner: Scanner, { depth, items, buffers }: TreeOptions): TreeNode {
  // The nodes of the scanner's open containers.
  const open: TreeNode[] = [];
  for (;;) {
    const [start, level, parent] = [scanner.p, scanner.stack.at(-1), open.at(-1)];
    const { type, preview, how, buffer, count } = scanner.enter();
    const step = level === undefined ? "" : stepOf(level);
    const shared = buffer < 0 ? 0 : (buffers?.[buffer]?.byteLength ?? Number.NaN);
    let node: TreeNode = { step, type, preview, how, bytes: scanner.p - start, shared, parts: [], hidden: 0 };
    // Keys are skipped, because they appear in their values' paths.
    const isKey = step === "" && count === 0 && buffer < 0;
    if (parent !== undefined && !isKey) {
      if (open.length <= Math.min(depth, MAX_DEPTH) && parent.parts.length < items) parent.parts.push(node);
      else parent.hidden++;
    }
    if (count > 0) open.push(node);
    else if (parent !== undefined) parent.shared += shared;
    for (let closed = scanner.leave(); closed !== undefined; closed = scanner.leave()) {
      node = open.pop()!;
      node.bytes = scanner.p - closed.start;
      if (open.length > 0) open.at(-1)!.shared += node.shared;
    }
    if (open.length === 0) return node;
  }
}

/**
 * Describes a message's value, like `array, 3 elements`, without reading its contents. With `isWrapped`, the value is the
 * first element of the message's array.
 *
 * @throws DecodeError
 */
export function rootTypeOf(message: Uint8Array, isWrapped = false): string {
  const bytes = new Scanner(message);
  if (isWrapped) readItem(bytes);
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
