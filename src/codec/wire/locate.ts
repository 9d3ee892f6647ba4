import { partitionPoint } from "../../base/arrays/binary-search.ts";
import * as c from "./constants.ts";
import { versionOffset } from "./header.ts";
import { elementStep, formatPath, memberStep, type Step } from "./path.ts";
import { readText } from "./text.ts";
import { bigEndian, type Token, tokenAt } from "./token.ts";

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
  key?: unknown;
  last?: unknown;
}

/** A parsed item. `next` is the offset of its end or, for a container, of its first child. */
interface Item {
  readonly next: number;
  readonly level?: Level;
  /** The value, if it can appear as a key in a path. */
  readonly value?: unknown;
}

/**
 * Returns the path of the value in `bytes[start, end)` that contains the byte `at`. The decoder does not record its
 * path, because that would slow down every value. After an error, this function reads the valid bytes again, and stops
 * at the first item that it does not know.
 */
export function locate(bytes: Uint8Array, start: number, end: number, at: number, context: PathContext): string {
  const stack: Level[] = [{ step: () => "", count: 1, next: 0 }];
  let p = bytesBeforeRoot(bytes, start, end);
  for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
    if (top.next === top.count) {
      stack.pop();
      continue;
    }
    top.next++;
    top.key = top.last;
    const item = readItem(bytes, p, end, context);
    // An item that is cut off inside its length has no end: `next` is NaN.
    if (item === null || !(at >= item.next)) break;
    top.last = item.value;
    if (item.level !== undefined) stack.push(item.level);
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
  if (lead >= c.FIRST_SLOT || lead === c.SHAPE) return shapedOrNegative(lead, p, context.references);
  const token = tokenAt(bytes, p);
  const { kind, size, body, next } = token;
  if (kind === "array") return container(next, size, elementStep);
  if (kind === "map") return container(next, size * 2, memberStep);
  if (kind === "extension") return extension(bytes, token, end, context);
  if (kind === "string" && next <= end) return { next, value: readText(bytes, body, next) };
  return { next, value: lead < c.FIXMAP ? lead : undefined };
}

function container(next: number, count: number, step: Step): Item {
  return { next, level: { step, count, next: 0 } };
}

function shapedOrNegative(lead: number, p: number, references: readonly LongReference[]): Item | null {
  const before = partitionPoint(references.length, i => references[i]!.start >= p);
  if (before === MAX_LONG_REFERENCES) return null;
  if (lead === c.SHAPE) {
    const reference = references[before];
    return reference?.start === p ? shaped(reference.end, reference.keys) : null;
  }
  const slot = lead - c.FIRST_SLOT;
  if (slot >= Math.min(before, c.SHAPE_SLOTS)) return { next: p + 1, value: lead - 0x100 };
  return shaped(p + 1, references[before - 1 - ((before - 1 - slot) % c.SHAPE_SLOTS)]!.keys);
}

function shaped(next: number, keys: readonly string[]): Item {
  return container(next, keys.length, index => memberStep(1, keys[index]));
}

function extension(bytes: Uint8Array, { size, body, next }: Token, end: number, context: PathContext): Item {
  const code = bytes[body]!;
  const payload = body + 1;
  // A symbol can be a key in a path. Its name follows the kind byte.
  if (code === c.EXT_SYMBOL) return { next, value: Symbol(String(readItem(bytes, payload + 1, end, context)?.value)) };
  if (code === c.EXT_REPEATED_STRING && size <= 4)
    return { next, value: context.strings[bigEndian(bytes, payload, size)] };
  const type = context.steps[code];
  const fields = type && readItem(bytes, payload, end, context);
  return fields?.level ? container(fields.next, fields.level.count, type!.step) : { next };
}
