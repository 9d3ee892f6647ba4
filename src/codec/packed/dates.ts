import { KIND_FLOAT64, KIND_UINT32 } from "../buffers/typed-array.ts";
import type { ValueDecoder, ValueEncoder } from "../context.ts";
import { date, EngineDate, getTime, MAX_DATE_MS, TWO_32 } from "../types/date.ts";
import * as c from "../wire/constants.ts";
import { addObjects } from "./distinct.ts";
import { type List, type Packer, selectWhere } from "./packer.ts";

/** Packs Dates as Unix times: uint32 seconds if all fit, otherwise float64 milliseconds, with NaN for an invalid Date. */
export const datePacker: Packer = {
  validates: false,
  select: (values, count, missed) => selectWhere(values, count, missed, isBareDate),
  write: writeDates,
};

function isBareDate(value: unknown): boolean {
  if (typeof value !== "object" || value === null || Object.getPrototypeOf(value) !== EngineDate.prototype)
    return false;
  return date.isBare!(value) && timeOf(value as Date) !== undefined;
}

function writeDates(encoder: ValueEncoder, values: List, count: number, p: number): number {
  const dates = values as readonly Date[];
  const times: number[] = new Array(count);
  const start = encoder.writeByte(KIND_FLOAT64, encoder.writeOpenExtHeader(c.EXT_DATES, 0, p));
  encoder.ensure(start, count * 8);
  const { view } = encoder;
  let whole = true;
  for (let i = 0; i < count; i++) {
    const time = getTime.call(dates[i]);
    if (whole) whole = time >= 0 && time < TWO_32 * 1000 && time % 1000 === 0;
    times[i] = time;
    view.setFloat64(start + i * 8, time, true);
  }
  if (!addObjects(encoder, dates, EngineDate.prototype, null, [times])) return -1;
  if (whole) {
    for (let i = 0; i < count; i++) view.setUint32(start + i * 4, view.getFloat64(start + i * 8, true) / 1000, true);
    encoder.bytes[start - 1] = KIND_UINT32;
  }
  const end = start + count * (whole ? 4 : 8);
  encoder.closeExt(p, end);
  return end;
}

/** Returns undefined for an object that inherits from Date but is not one. */
function timeOf(date: Date): number | undefined {
  try {
    return getTime.call(date);
  } catch {
    return undefined;
  }
}

export function readDates(decoder: ValueDecoder, size: number): Date[] {
  const start = decoder.p;
  const kind = decoder.readByte();
  if (kind !== KIND_FLOAT64 && kind !== KIND_UINT32) decoder.fail(`a list of dates of kind ${kind}`, start);
  const width = kind === KIND_UINT32 ? 4 : 8;
  const count = (size - 1) / width;
  if (!Number.isInteger(count)) decoder.fail(`${size - 1} bytes is not a whole number of dates`, start);
  decoder.chargeElements(count);
  decoder.p = start + size;
  const view = decoder.dataView();
  const dates: Date[] = new Array(count);
  for (let i = 0, p = start + 1; i < count; i++, p += width) {
    const time = width === 4 ? view.getUint32(p, true) * 1000 : view.getFloat64(p, true);
    if (Math.abs(time) > MAX_DATE_MS) decoder.fail("a date outside the range of Date", p);
    dates[i] = new EngineDate(time);
  }
  decoder.trackAll(dates);
  return dates;
}
