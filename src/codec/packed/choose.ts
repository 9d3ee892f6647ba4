import { isSerialized } from "../classes/serializers.ts";
import type { ValueEncoder } from "../context.ts";
import { areSameKeys } from "../shapes/keys.ts";
import { EngineDate } from "../types/date.ts";
import * as c from "../wire/constants.ts";
import { arrayPacker } from "./arrays.ts";
import { BackReferencePacker } from "./back-references.ts";
import { MIN_COLUMNS } from "./columns.ts";
import { datePacker } from "./dates.ts";
import { stringPacker } from "./dictionary.ts";
import { anyNumbers, numberPackerFor } from "./numbers.ts";
import { OpenRows } from "./open-rows.ts";
import { type List, type Packer, sampleIndex } from "./packer.ts";
import { areRecordKeys, RecordPacker } from "./records.ts";
import { TuplePacker } from "./tuples.ts";

/** In format 1, the maximum number of leading nulls skipped to find the value that determines a list's encoding. */
const MAX_LEADING_NULLS = 1000;
/** One in `SAMPLE_SPACING` elements is sampled, but at least `MIN_SAMPLES` and at most `MAX_SAMPLES`. */
const SAMPLE_SPACING = 8;
const MIN_SAMPLES = 4;
const MAX_SAMPLES = 32;
/** A kind of element is packed if at least one in this many elements has it. Each kind costs a pass over the list. */
export const MAX_KIND_SPACING = 6;
/** Minimum number of scalars, and of records, for which packing saves more than its headers cost. */
export const MIN_ELEMENTS = 16;
const MIN_RECORDS = 64;
/** Minimum length for packing records that are mixed with other values; see `suitsShapes`. */
const MIN_MIXED_RECORDS = 512;
/** With fewer records for each of their keys, packing saves only bytes, and no time. */
const MIN_CALL_RECORDS_PER_KEY = 16;
const MAX_TUPLE_LENGTH = 32;
/**
 * Maximum depth of packed lists with `identity: false`. A cycle is then detected only by its depth, and until then each
 * level keeps its columns in memory.
 */
const MAX_DEPTH_WITHOUT_IDENTITY = 32;

/** What determines how an element is packed: its type or, for a plain object, its keys. */
type Kind = "number" | "string" | "date" | "array" | "other" | readonly string[];

/** Chooses the packer for the most common kind of element. Returns null if the list should not be packed. */
export function choosePacker(encoder: ValueEncoder, values: List, count: number, depth: number): Packer | null {
  const sample =
    encoder.format === 1 ? [firstValue(values, Math.min(count, MAX_LEADING_NULLS))] : sampleOf(values, count);
  const example = mostCommon(sample);
  // Check two samples, because a list of new objects often has one that the message already contains.
  if (isWritten(encoder, example) && isWritten(encoder, sample.findLast(isObject)))
    return new BackReferencePacker(encoder);
  const kind = kindOf(example);
  const isFormat2 = encoder.format > 1;
  // Even a few arrays are flattened, because they may contain long lists.
  if (kind === "array")
    return mayNest(encoder, depth) ? (isFormat2 && tuplePackerFor(sample, count)) || arrayPacker : null;
  if (isFormat2 && count < (typeof kind === "string" ? MIN_ELEMENTS : MIN_RECORDS)) return null;
  if (kind === "number") return isFormat2 ? numberPackerFor(sample) : anyNumbers;
  if (kind === "string") return stringPacker;
  if (kind === "date") return isSerialized(EngineDate.prototype) ? null : datePacker;
  if (kind === "other" || (isFormat2 && suitsShapes(sample, kind, count))) return null;
  if (encoder.isForCall && count < kind.length * MIN_CALL_RECORDS_PER_KEY) return null;
  return areRecordKeys(kind) && mayNest(encoder, depth) ? new RecordPacker(kind) : null;
}

/**
 * Whether records should be written one by one, with shapes. Splitting a mixed list shortens its columns, and in a tree
 * they are split again at each level, until the overhead per list exceeds the savings.
 */
function suitsShapes(sample: List, keys: readonly string[], count: number): boolean {
  return count < MIN_MIXED_RECORDS && sample.some(value => value !== null && !isSameKind(kindOf(value), keys));
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}

function isWritten(encoder: ValueEncoder, value: unknown): boolean {
  return isObject(value) && encoder.memo.find(value) >= 0;
}

/** Whether a list may be packed as records, tuples or arrays, which contain further lists. */
function mayNest(encoder: ValueEncoder, depth: number): boolean {
  if (depth >= (encoder.identity ? c.MAX_RECURSION : MAX_DEPTH_WITHOUT_IDENTITY)) return false;
  return !encoder.stateOf(OpenRows).needsSecondPass;
}

/** Returns the first of `count` values that is not null, or null. */
function firstValue(values: List, count: number): unknown {
  let first = values[0];
  for (let i = 1; first === null && i < count; i++) first = values[i];
  return first;
}

/** Samples a list. If that finds only nulls, adds the first other value. */
function sampleOf(values: List, count: number): List {
  const samples = Math.min(count, Math.max(MIN_SAMPLES, Math.min(Math.floor(count / SAMPLE_SPACING), MAX_SAMPLES)));
  const sample: unknown[] = [];
  for (let i = 0; i < samples; i++) sample.push(values[sampleIndex(i, samples, count)]);
  if (firstValue(sample, samples) === null) sample.push(firstValue(values, count));
  return sample;
}

/** Returns a value of the most common kind, ignoring nulls, or null if no kind is common enough. */
function mostCommon(sample: List): unknown {
  if (startsUniform(sample)) return sample[0];
  const tallies: { readonly kind: Kind; readonly example: unknown; count: number }[] = [];
  let best: (typeof tallies)[number] | undefined;
  let values = 0;
  for (const value of sample) {
    if (value === null) continue;
    values++;
    const kind = kindOf(value);
    if (kind === "other") continue;
    let tally = tallies.find(other => isSameKind(other.kind, kind));
    if (tally === undefined) {
      tally = { kind, example: value, count: 0 };
      tallies.push(tally);
    }
    if (++tally.count > (best?.count ?? 0)) best = tally;
    if (tally.count * 2 > sample.length) break;
  }
  if (best === undefined) return firstValue(sample, sample.length);
  return best.count * MAX_KIND_SPACING >= values ? best.example : null;
}

/** Whether more than the first half of a sample has one kind, as in most columns. That needs no tallies. */
function startsUniform(sample: List): boolean {
  const kind = kindOf(sample[0]);
  const type = typeof sample[0];
  for (let i = sample.length >> 1; i > 0; i--) {
    if (type === "object" ? !isSameKind(kindOf(sample[i]), kind) : typeof sample[i] !== type) return false;
  }
  return kind !== "other";
}

function kindOf(value: unknown): Kind {
  if (typeof value === "number") return "number";
  if (typeof value === "string") return "string";
  if (!isObject(value)) return "other";
  if (Array.isArray(value)) return "array";
  const prototype = Object.getPrototypeOf(value) as unknown;
  if (prototype === Object.prototype) return Object.keys(value);
  return prototype === EngineDate.prototype ? "date" : "other";
}

function isSameKind(a: Kind, b: Kind): boolean {
  return typeof a === "string" || typeof b === "string" ? a === b : areSameKeys(a, b);
}

/**
 * Returns a packer if the sampled arrays look like tuples: short, and of equal length. Up to half of them may be
 * arrays of arrays instead, as in GeoJSON that mixes polygons and multipolygons.
 */
function tuplePackerFor(sample: List, count: number): Packer | null {
  if (count < MIN_ELEMENTS) return null;
  const arrays = sample.filter(value => Array.isArray(value));
  const tuples = arrays.filter(array => !Array.isArray(array[0]));
  const length = tuples[0]?.length ?? 0;
  if (length < MIN_COLUMNS || length > MAX_TUPLE_LENGTH || tuples.length * 2 < arrays.length) return null;
  return tuples.every(tuple => tuple.length === length) ? new TuplePacker(length) : null;
}
