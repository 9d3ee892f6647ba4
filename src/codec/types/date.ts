import * as types from "node:util/types";
import { attempt } from "../../base/attempt.ts";
import type { Callable } from "../classes/callable.ts";
import { engineClass } from "../classes/intrinsics.ts";
import type { DecodeContext, EncodeContext } from "../context.ts";
import type { Builtin, Leaf } from "../extension.ts";
import * as c from "../wire/constants.ts";
import type { Output } from "../wire/output.ts";
import { hasNoProperties } from "./property.ts";

// The built-in Date class, even if fake timers have replaced the global with a subclass.
export const EngineDate = engineClass<DateConstructor>("Date");
export const getTime = EngineDate.prototype.getTime;
const sample = new EngineDate(0);
export const MAX_DATE_MS = 8.64e15;
export const TWO_32 = 0x100000000;
const TWO_34 = 0x400000000;

const MUTATORS = Object.getOwnPropertyNames(EngineDate.prototype).filter(name => name.startsWith("set"));

/** A valid Date is a MessagePack timestamp; an invalid one has its own extension code. */
export const date: Leaf<Date> & Builtin<Date> = {
  label: "Date",
  mutators: MUTATORS,
  contents: value => [getTime.call(value)],
  text: value => value.toJSON(),
  kind: "leaf",
  prototypes: [EngineDate.prototype],
  isInstance: types.isDate,
  isBare: value => hasNoProperties(value, MUTATORS),
  owns: (value, key) => key === "constructor" && isDateClass((value as { constructor?: unknown }).constructor),
  readers: new Map([
    [c.EXT_TIMESTAMP, readTimestamp],
    [c.EXT_INVALID_DATE, readInvalidDate],
  ]),

  unsupportedReason(value) {
    getTime.call(value);
    return null;
  },

  write(encoder: EncodeContext, value: Date, p: number): number {
    if (Number.isNaN(getTime.call(value))) return encoder.writeExtHeader(c.EXT_INVALID_DATE, 0, p);
    return writeTimestamp(encoder, value, p);
  },
};

/** Writes a valid Date as a MessagePack timestamp, in the shortest of its three forms. */
export function writeTimestamp(output: Output, value: Date, p: number): number {
  const time = getTime.call(value);
  const seconds = Math.floor(time / 1000);
  const nanoseconds = (time - seconds * 1000) * 1e6;
  if (seconds >= 0 && seconds < TWO_34) {
    if (nanoseconds === 0 && seconds < TWO_32) {
      const q = output.writeExtHeader(c.EXT_TIMESTAMP, 4, p);
      output.ensure(q, 4);
      output.view.setUint32(q, seconds);
      return q + 4;
    }
    const q = output.writeExtHeader(c.EXT_TIMESTAMP, 8, p);
    output.ensure(q, 8);
    output.view.setUint32(q, nanoseconds * 4 + Math.floor(seconds / TWO_32));
    output.view.setUint32(q + 4, seconds >>> 0);
    return q + 8;
  }
  const q = output.writeExtHeader(c.EXT_TIMESTAMP, 12, p);
  output.ensure(q, 12);
  output.view.setUint32(q, nanoseconds);
  output.view.setInt32(q + 4, Math.floor(seconds / TWO_32));
  output.view.setUint32(q + 8, seconds >>> 0);
  return q + 12;
}

function readTimestamp(decoder: DecodeContext, size: number): Date {
  const start = decoder.p;
  const view = decoder.dataView();
  let seconds = 0;
  let nanoseconds = 0;
  if (size === 4) {
    seconds = view.getUint32(start);
  } else if (size === 8) {
    const high = view.getUint32(start);
    nanoseconds = high >>> 2;
    seconds = (high & 3) * TWO_32 + view.getUint32(start + 4);
  } else if (size === 12) {
    nanoseconds = view.getUint32(start);
    seconds = view.getInt32(start + 4) * TWO_32 + view.getUint32(start + 8);
  } else {
    decoder.fail(`a timestamp has 4, 8 or 12 bytes, not ${size}`, start);
  }
  if (nanoseconds >= 1e9) decoder.fail(`a timestamp with ${nanoseconds} nanoseconds`, start);
  // Dates have millisecond precision.
  const time = seconds * 1000 + Math.floor(nanoseconds / 1e6);
  if (Math.abs(time) > MAX_DATE_MS) decoder.fail("a timestamp outside the range of Date", start);
  decoder.p = start + size;
  return decoder.track(new EngineDate(time));
}

function readInvalidDate(decoder: DecodeContext, size: number): Date {
  if (size !== 0) decoder.fail(`an invalid Date has no payload, not ${size} bytes`);
  return decoder.track(new EngineDate(Number.NaN));
}

/** Whether a value is Date or a replacement for it. Fake timers set it as each Date's own `constructor`. */
function isDateClass(value: unknown): boolean {
  if (typeof value !== "function") return false;
  return value.prototype === EngineDate.prototype || replacesDate(value as Callable);
}

/** Whether a class replaces Date, as fake timers do: it extends Date, and `instanceof` accepts every Date. */
export function replacesDate(type: Callable): boolean {
  const prototype = (type as { prototype?: unknown }).prototype;
  if (type === EngineDate || !Object.prototype.isPrototypeOf.call(EngineDate.prototype, prototype as object))
    return false;
  // An application's subclass of the replacement inherits `Symbol.hasInstance`, but is not itself a replacement.
  if (!Object.hasOwn(type, Symbol.hasInstance)) return false;
  return attempt(() => sample instanceof (type as unknown as DateConstructor)) ?? false;
}
