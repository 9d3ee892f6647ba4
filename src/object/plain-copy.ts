// Copies the commonest values directly, which is several times faster than encoding and decoding them.

import { isSerialized } from "../codec/classes/serializers.ts";
import { isOrdinaryMember } from "../codec/registry/builtin-objects.ts";
import { isPlainArray } from "../codec/registry/select.ts";
import { Memo } from "../codec/tables/memo.ts";
import { map, set } from "../codec/types/collections.ts";
import { date, EngineDate, getTime } from "../codec/types/date.ts";
import { MAX_RECURSION } from "../codec/wire/constants.ts";
import { type Recreatable, SHALLOW_COPY } from "../codec/wire/parts.ts";
import { sizeIn, summaryOf } from "../runtime/values/object-size.ts";
import { isImmutable } from "./encoded.ts";

/** The result for a value that only the codec can copy or reject. */
export const NOT_PLAIN: unique symbol = Symbol("not plain");

/** Undefined while in use, because a getter may copy another value. */
let spare: Memo | undefined;

/** Copies a tree of plain objects, dense arrays, Maps, Sets, Dates and primitives. */
export function plainCopyOf(value: unknown): unknown {
  const seen = spare ?? new Memo();
  spare = undefined;
  const copy = copyOf(value, MAX_RECURSION, seen);
  seen.clear();
  spare = seen;
  return copy;
}

function copyOf(value: unknown, levels: number, seen: Memo): unknown {
  if (typeof value !== "object" || value === null) return isPrimitive(value) ? value : NOT_PLAIN;
  if (levels === 0) return NOT_PLAIN;
  const isArray = Array.isArray(value);
  if (!isArray && Object.getPrototypeOf(value) !== Object.prototype) return copyOfOther(value, levels - 1, seen);
  const summary = summaryOf(value);
  if (seen.add(value, summary) >= 0) return NOT_PLAIN;
  if (isArray) return isPlainArray(value, summary) ? copyOfArray(value, levels - 1, seen) : NOT_PLAIN;
  const keys = Object.keys(value);
  if (!isOrdinaryMember(value, keys, sizeIn(summary, value))) return NOT_PLAIN;
  const copy: Record<string, unknown> = { ...value };
  for (const key in copy) {
    const member = copy[key];
    if (isPrimitive(member) || !Object.hasOwn(copy, key)) continue;
    copy[key] = copyOf(member, levels - 1, seen);
    if (copy[key] === NOT_PLAIN) return NOT_PLAIN;
  }
  return copy;
}

function copyOfArray(array: readonly unknown[], levels: number, seen: Memo): unknown[] | typeof NOT_PLAIN {
  const copy: unknown[] = [];
  for (let i = 0; i < array.length; i++) {
    const element = array[i];
    const own = isPrimitive(element) ? element : copyOf(element, levels, seen);
    // It may be a hole.
    if (own === undefined || own === NOT_PLAIN) return NOT_PLAIN;
    copy.push(own);
  }
  return copy;
}

function copyOfOther(value: object, levels: number, seen: Memo): unknown {
  if (seen.add(value) >= 0) return NOT_PLAIN;
  const shallow = (value as Recreatable)[SHALLOW_COPY]?.();
  if (shallow !== undefined) return shallow;
  const prototype = Object.getPrototypeOf(value) as object;
  const type = [date, map, set].find(({ prototypes }) => prototypes[0] === prototype);
  if (type === undefined || !type.isInstance!(value) || !type.isBare!(value) || isSerialized(prototype))
    return NOT_PLAIN;
  if (type === date) return new EngineDate(getTime.call(value));
  const members = copyOfArray(type.contents(value as never)!, levels, seen);
  if (members === NOT_PLAIN) return NOT_PLAIN;
  if (type === set) return new Set(members);
  const copy = new Map();
  for (let i = 0; i < members.length; i += 2) copy.set(members[i], members[i + 1]);
  return copy;
}

/** Excludes symbols, because the codec rejects some. */
function isPrimitive(value: unknown): boolean {
  return isImmutable(value) && typeof value !== "symbol";
}
