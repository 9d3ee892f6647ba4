import { partitionPoint } from "../../base/arrays/binary-search.ts";
import * as c from "./constants.ts";
import { versionOffset } from "./header.ts";
import { elementStep, formatPath, memberStep, type Step } from "./path.ts";
import { FIXED_BYTES, LENGTH_BYTES } from "./skip.ts";
import { readText } from "./text.ts";

/** A long reference to a shape, in the bytes `[start, end)`. */
export interface LongReference {
  readonly start: number;
  readonly end: number;
  readonly keys: readonly string[];
}

/** The decoder's tables. `locate` can't rebuild them, because it skips packed lists. */
export interface PathContext {
  /** Path segment formatters for composite types, indexed by extension code. */
  readonly steps: readonly ({ readonly step: Step } | undefined)[];
  /** The first long references, in order. If there are `MAX_LONG_REFERENCES`, more may follow. */
  readonly references: readonly LongReference[];
  /** The strings by number. */
  readonly strings: readonly string[];
}

export const MAX_LONG_REFERENCES = 1 << 16;

/** A container that encloses the invalid byte. `last` is the latest child read, and `key` is the child before that. */
interface Level {
  readonly step: Step;
  readonly count: number;
  next: number;
  key: unknown;
  last: unknown;
}

/** A parsed item. `next` is the offset of its end or, for a container, of its first child. */
interface Item {
  readonly next: number;
  readonly level: Level | null;
  /** The value, if it can appear as a key in a path. */
  readonly value?: unknown;
}

/**
 * Returns the path of the value in `bytes[start, end)` that contains the byte `at`. The decoder does not record its
 * path, because that would slow down every value. After an error, this function reads the valid bytes again, and stops
 * at the first item that it does not know.
 */
export function locate(bytes: Uint8Array, start: number, end: number, at: number, context: PathContext): string {
  const stack: Level[] = [{ step: () => "", count: 1, next: 0, key: undefined, last: undefined }];
  let p = bytesBeforeRoot(bytes, start, end);
  for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
    if (top.next === top.count) {
      stack.pop();
      continue;
    }
    top.next++;
    top.key = top.last;
    const item = readItem(bytes, p, end, context);
    if (item === null || at < item.next) break;
    top.last = item.value;
    if (item.level !== null) stack.push(item.level);
    p = item.next;
  }
  return formatPath(stack.map(level => level.step(level.next - 1, level.key)));
}

/** Returns the root value's offset, skipping any header: the version byte, and in format 2 the flags. */
function bytesBeforeRoot(bytes: Uint8Array, start: number, end: number): number {
  const at = versionOffset(bytes, start, end);
  if (at < 0) return start;
  return bytes[at] === 2 ? at + 2 : at + 1;
}

function readItem(bytes: Uint8Array, p: number, end: number, context: PathContext): Item | null {
  if (p >= end) return null;
  const lead = bytes[p]!;
  if (lead < c.FIXMAP) return { next: p + 1, level: null, value: lead };
  if (lead < c.FIXARRAY) return container(p + 1, lead & 0x0f, true);
  if (lead < c.FIXSTR) return container(p + 1, lead & 0x0f, false);
  if (lead < c.NIL) return text(bytes, p + 1, lead & 0x1f, end);
  if (lead >= c.FIRST_SLOT || lead === c.SHAPE) return shapedOrNegative(lead, p, context.references);
  if (c.isExt(lead)) return extension(bytes, p, end, lead, context);
  const width = LENGTH_BYTES[lead - c.NIL]!;
  const size = bigEndian(bytes, p + 1, width);
  const body = p + 1 + width;
  if (lead >= c.MAP16) return container(body, size, true);
  if (lead >= c.ARRAY16) return container(body, size, false);
  if (lead >= c.STR8) return text(bytes, body, size, end);
  return { next: body + size + FIXED_BYTES[lead - c.NIL]!, level: null };
}

function container(next: number, size: number, keyed: boolean): Item {
  const count = keyed ? size * 2 : size;
  return { next, level: { step: keyed ? memberStep : elementStep, count, next: 0, key: undefined, last: undefined } };
}

function shapedOrNegative(lead: number, p: number, references: readonly LongReference[]): Item | null {
  const before = partitionPoint(references.length, i => references[i]!.start >= p);
  if (before === MAX_LONG_REFERENCES) return null;
  if (lead === c.SHAPE) {
    const reference = references[before];
    return reference?.start === p ? shaped(reference.end, reference.keys) : null;
  }
  const slot = lead - c.FIRST_SLOT;
  if (slot >= Math.min(before, c.SHAPE_SLOTS)) return { next: p + 1, level: null, value: lead - 0x100 };
  return shaped(p + 1, references[before - 1 - ((before - 1 - slot) % c.SHAPE_SLOTS)]!.keys);
}

function shaped(next: number, keys: readonly string[]): Item {
  const step: Step = index => memberStep(1, keys[index]);
  return { next, level: { step, count: keys.length, next: 0, key: undefined, last: undefined } };
}

function text(bytes: Uint8Array, p: number, size: number, end: number): Item {
  const next = p + size;
  return { next, level: null, value: next <= end ? readText(bytes, p, next) : undefined };
}

function extension(bytes: Uint8Array, p: number, end: number, lead: number, context: PathContext): Item {
  const width = lead <= c.EXT32 ? 1 << (lead - c.EXT8) : 0;
  const size = width === 0 ? 1 << (lead - c.FIXEXT1) : bigEndian(bytes, p + 1, width);
  const body = p + width + 2;
  const code = bytes[body - 1];
  // A symbol can be a key in a path. Its name follows the kind byte.
  if (code === c.EXT_SYMBOL)
    return { next: body + size, level: null, value: Symbol(String(readItem(bytes, body + 1, end, context)?.value)) };
  if (code === c.EXT_REPEATED_STRING && size <= 4)
    return { next: body + size, level: null, value: context.strings[bigEndian(bytes, body, size)] };
  const type = context.steps[code!];
  if (type === undefined || body > end) return { next: body + size, level: null };
  const fields = readItem(bytes, body, end, context);
  if (fields === null || fields.level === null) return { next: body + size, level: null };
  return { next: fields.next, level: { ...fields.level, step: type.step } };
}

function bigEndian(bytes: Uint8Array, p: number, width: number): number {
  let value = 0;
  for (let i = 0; i < width; i++) value = value * 0x100 + bytes[p + i]!;
  return value;
}
