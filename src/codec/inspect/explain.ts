import { Encoder } from "../encoder.ts";
import { DEFAULT_BUFFER_THRESHOLD } from "../wire/constants.ts";
import type { How } from "./kinds.ts";
import { grouped, partText } from "./print-tree.ts";
import { type Part, readTree } from "./tree.ts";

/**
 * The options of `explain`.
 *
 * @example
 * ```ts
 * console.log(`${explain({ rows }, { depth: 1 })}`);
 * ```
 */
export interface ExplainOptions {
  /** The smallest size of a buffer that is shared, not copied, in bytes. Default: 512. */
  bufferThreshold?: number;
  /** Encodes functions and classes as source text. Default: false. */
  code?: boolean;
  /** The number of levels in the result. Default: 4. */
  depth?: number;
  /** The number of parts in each level. Default: 10. */
  items?: number;
}

/**
 * The encoding of one part of a value.
 *
 * @example `const largest = explain({ rows }).parts.toSorted((a, b) => b.bytes - a.bytes)[0];`
 */
export interface ExplainedPart {
  readonly path: string;
  /** A short description: `Float64Array(1000)`, `object, 3 properties`. */
  readonly type: string;
  /**
   * `shared`: its bytes are out of band, without a copy. `reducer`: a reduce method or serializer converts it. `code`: source text.
   * `reference`: a name or a ref. `again`: a repeated object. `copied`: all other parts.
   */
  readonly how: How;
  /** Its size in the message in bytes, with all its parts. */
  readonly bytes: number;
  /** Its size out of band in bytes, with all its parts. */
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
    /** The size of the buffers out of band in bytes. */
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
  const { bufferThreshold = DEFAULT_BUFFER_THRESHOLD, code = false, depth = 4, items = 10 } = options;
  const encoder = new Encoder({ bufferThreshold, acceptReferences: true, code });
  const message = encoder.encode(value);
  const { root } = readTree(message, { depth, items, buffers: encoder.buffers });
  const shared = encoder.buffers.reduce((sum, { byteLength }) => sum + byteLength, 0);
  const parts: ExplainedPart[] = [];
  const lines = [`${grouped(message.length)} bytes in the message, ${grouped(shared)} out of band`];
  collect(root, "$", "$", 0, parts, lines);
  return new Explanation(message.length, shared, parts, lines);
}

function collect(part: Part, path: string, name: string, level: number, parts: ExplainedPart[], lines: string[]): void {
  const inner = only(part);
  // A view is what its buffer is.
  const how = inner?.how === "shared" ? "shared" : part.how;
  parts.push({ path, type: part.type, how, bytes: part.bytes, shared: part.shared });
  lines.push(`${"  ".repeat(level)}${name} ${partText({ ...part, how })}`);
  if (inner?.how === "shared") return;
  for (const one of part.parts)
    collect(one, path + one.step, one.step === "" ? "·" : one.step, level + 1, parts, lines);
  if (part.hidden > 0) lines.push(`${"  ".repeat(level + 1)}… ${grouped(part.hidden)} more`);
}

/** The only thing in a part, if it is that part by another name. */
function only({ parts, hidden }: Part): Part | null {
  return parts.length === 1 && hidden === 0 && parts[0]!.step === "" ? parts[0]! : null;
}
