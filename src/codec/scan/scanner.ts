import { attempt } from "../../base/attempt.ts";
import { definesShape } from "../shapes/keys.ts";
import * as c from "../wire/constants.ts";
import { envelopeOf } from "../wire/envelope.ts";
import { formatOf } from "../wire/header.ts";
import { formatPath } from "../wire/path.ts";
import { Bytes } from "./bytes.ts";
import { type Item, readItem } from "./item.ts";
import { Tables } from "./tables.ts";

/** A container whose children are being read. */
interface Level {
  readonly item: Item;
  readonly start: number;
  /** The number of children that have been started. */
  next: number;
  /** The values of the previous child (`key`) and the current one (`last`). In a map, `key` names the current value. */
  key: unknown;
  last: unknown;
  /** The keys so far, if the item defines a shape. */
  readonly keys: string[] | null;
}

/** Reads the items of a message in order, without decoding them. It throws a DecodeError at invalid bytes. */
export class Scanner extends Bytes {
  /** Whether the message contains back references. */
  readonly isGraph: boolean;
  /** The open containers, outermost first. */
  readonly stack: Level[] = [];
  /** Null in format 1. */
  private readonly tables: Tables | null;

  constructor(message: Uint8Array) {
    super(message);
    if (message.length === 0) this.fail("the message is empty");
    this.p = envelopeOf(message)?.start ?? 0;
    this.tables = formatOf(message, this.p) === 1 ? null : new Tables();
    this.isGraph = this.readHeader();
  }

  /** Reads the next item, and opens it if it has children. */
  enter(): Item {
    const { p: start, tables } = this;
    const parent = this.stack.at(-1);
    if (parent !== undefined) {
      parent.next++;
      parent.key = parent.last;
    }
    const item = readItem(this, tables);
    if (tables !== null) addToTables(item, parent, tables);
    if (parent !== undefined) parent.last = item.value;
    if (item.count > 0) {
      const keys = tables !== null && definesShape((item.count - (item.firstKey ?? item.count)) / 2) ? [] : null;
      this.stack.push({ item, start, next: 0, key: undefined, last: undefined, keys });
    }
    return item;
  }

  /** Closes and returns the innermost container, if all of its children have been read. */
  leave(): Level | undefined {
    const level = this.stack.at(-1);
    if (level === undefined || level.next < level.item.count) return undefined;
    const { item, keys, start } = level;
    if (item.end >= 0 && this.p !== item.end) this.fail("extension contents don't match the declared size", start);
    if (keys !== null) this.tables?.addShape({ type: item.type, keys });
    return this.stack.pop();
  }

  private readHeader(): boolean {
    const start = this.p;
    const lead = this.bytes[start] ?? 0;
    if (lead < c.EXT8 || lead > c.EXT32) return false;
    const { size } = this.token();
    const available = this.bytes.length - this.p - 1;
    if (this.bytes[this.p] !== c.EXT_GRAPH) {
      this.p = start;
      return false;
    }
    if (size > available) this.fail(`the message is cut off: ${size} bytes declared, ${available} present`);
    if (size < available) this.fail("trailing bytes after the value", this.p + 1 + size);
    this.p++;
    const version = this.uint(1);
    if (version !== 1 && version !== 2)
      this.fail(`format version ${version}; this decoder supports 1 to 3`, this.p - 1);
    return version === 1 || this.uint(1) === c.FLAG_GRAPH;
  }
}

/** Adds an item to the table of strings, and to the shape that its parent defines. */
function addToTables({ value, how }: Item, parent: Level | undefined, tables: Tables): void {
  const index = (parent?.next ?? 0) - 1;
  const isKey = index % 2 === 0 && index >= (parent?.item.firstKey ?? Number.POSITIVE_INFINITY);
  if (isKey) parent?.keys?.push(String(value));
  // The keys of a plain map take no number, unlike those inside an extension.
  const isPlainKey = isKey && parent?.item.end === -1;
  if (typeof value === "string" && how !== "again" && !isPlainKey) tables.addString(value);
}

/** Returns the path segment of a container's current child. */
export function stepOf({ item, next, key }: Level): string {
  return next === 0 ? "" : item.step(next - 1, key);
}

/**
 * Returns the path of the value that contains the byte `at`. The decoder does not record its path, because that would
 * slow down every value. After an error, this reads the valid bytes again.
 *
 * @throws DecodeError if the header is invalid
 */
export function locate(message: Uint8Array, at: number): string {
  const scanner = new Scanner(message);
  const { stack } = scanner;
  attempt(() => {
    do {
      scanner.enter();
      while (scanner.p <= at && scanner.leave() !== undefined);
    } while (scanner.p <= at && stack.length > 0);
  });
  // The parts of a packed list are not those of the value.
  const packed = stack.findIndex(({ item }) => item.end >= 0 && !item.isComposite);
  return formatPath((packed < 0 ? stack : stack.slice(0, packed)).map(stepOf));
}
