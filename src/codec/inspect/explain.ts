import { checkLimit, checkOptions } from "../../base/arguments.ts";
import { OptionNames } from "../../base/option-names.ts";
import type { Size } from "../../base/units/size.ts";
import { Encoder } from "../encoder.ts";
import type { How } from "../scan/item.ts";
import { DEFAULT_BUFFER_THRESHOLD } from "../wire/constants.ts";
import { grouped, nodeText } from "./print-tree.ts";
import type { TreeNode } from "./tree.ts";

/** The options of `explain`. */
export interface ExplainOptions {
  /** Minimum size of a buffer that is shared instead of copied, in bytes or as a string like `"4KiB"`. Default: 512. */
  bufferThreshold?: Size;
  /** Encodes functions and classes as source text. Default: false. */
  code?: boolean;
  /** Maximum depth of the result. Default: 4. */
  depth?: number;
  /** Maximum number of parts listed per container. Default: 10. */
  items?: number;
}

const OPTION_NAMES = new OptionNames<ExplainOptions>("explain", {
  bufferThreshold: 1,
  code: "boolean",
  depth: 1,
  items: 1,
});

/** The encoding of one part of a value. */
export interface ExplainedPart {
  readonly path: string;
  /** A short description: `Float64Array(1000)`, `object, 3 properties`. */
  readonly type: string;
  /**
   * `shared`: out of band, without a copy. `reducer`: converted by a reduce method or serializer. `code`: source text.
   * `reference`: a name or a ref. `again`: a back reference to an earlier object or string. `copied`: everything else.
   */
  readonly how: How;
  /** Bytes in the message, including children. */
  readonly bytes: number;
  /** Bytes out of band, including children. */
  readonly shared: number;
}

/**
 * The encoding of a value. It prints as a tree.
 *
 * @example `const { bytes, shared } = explain({ rows });`
 */
export class Explanation {
  constructor(
    /** The size of the message in bytes. */
    readonly bytes: number,
    /** The total size of the out-of-band buffers in bytes. */
    readonly shared: number,
    readonly parts: readonly ExplainedPart[],
    private readonly lines: readonly string[],
  ) {}

  toString(): string {
    return this.lines.join("\n");
  }

  [Symbol.for("nodejs.util.inspect.custom")](): string {
    return this.toString();
  }
}

/**
 * Encodes a value, and returns how each of its parts was encoded and how many bytes it takes.
 *
 * @throws EncodeError if the value cannot be encoded; `inspectSerializability` returns all reasons
 * @example
 * ```ts
 * console.log(`${explain({ rows, label: "raw" })}`);
 * ```
 */
export function explain(value: unknown, options: ExplainOptions = {}): Explanation {
  checkOptions(options, "{ depth: 1 }", OPTION_NAMES, true);
  const { bufferThreshold = DEFAULT_BUFFER_THRESHOLD, code = false, depth = 4, items = 10 } = options ?? {};
  checkLimit(depth, "depth");
  checkLimit(items, "items");
  const encoder = new Encoder({ bufferThreshold, acceptReferences: true, code, automaticNames: true });
  const message = encoder.encode(value);
  // Loaded on first use, because every program imports this file.
  const { readTree } = require("./tree.ts") as typeof import("./tree.ts");
  const { root } = readTree(message, { depth, items, buffers: encoder.buffers });
  const shared = encoder.buffers.reduce((sum, { byteLength }) => sum + byteLength, 0);
  const parts: ExplainedPart[] = [];
  const lines = [`${grouped(message.length)} bytes in the message, ${grouped(shared)} out of band`];
  const collect = (node: TreeNode, path: string, name: string, indent: string): void => {
    const [first] = node.parts;
    // A view only wraps its buffer, so that of a shared buffer is reported as shared.
    const wrapsShared = node.parts.length === 1 && node.hidden === 0 && first!.step === "" && first!.how === "shared";
    const how = wrapsShared ? "shared" : node.how;
    parts.push({ path, type: node.type, how, bytes: node.bytes, shared: node.shared });
    lines.push(`${indent}${name} ${nodeText({ ...node, how })}`);
    if (wrapsShared) return;
    for (const child of node.parts) collect(child, path + child.step, child.step || "·", `${indent}  `);
    if (node.hidden > 0) lines.push(`${indent}  … ${grouped(node.hidden)} more`);
  };
  collect(root, "$", "$", "");
  return new Explanation(message.length, shared, parts, lines);
}
