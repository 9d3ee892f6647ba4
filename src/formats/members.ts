import { isDeepStrictEqual } from "node:util";
import { isPlainObject, showValue } from "../base/arguments.ts";
import { isKey, isSameKey, type Key } from "../collections/keys.ts";
import type { OnRepeat } from "../collections/write/builder.ts";
import { keyFromJson } from "./json-keys.ts";
import { type InputRecord, listFields, type Place, placeOf, RecordError } from "./json-records.ts";

/** How many levels of a record are searched for an array, to suggest its path. */
const MAX_SUGGESTED_DEPTH = 3;
/** Records often have arrays of plain values, such as tags. Such an array holds the records only under these names. */
const LIST_NAME = /^(?:data|results?|items|records|rows|entries|list)$/i;

const NOT_A_PAIR = "not a [key, value] pair with a string, a number or an array of those as key";

export interface MemberOptions {
  readonly as: "map" | "set" | "list";
  /** The field that holds each record's key. Without it, the records of a map are `[key, value]` pairs. */
  readonly key: string | undefined;
  /** Where the array of records is in a JSON value. */
  readonly path: string | undefined;
  /** Formats an option as the user would write it, such as `--as map`. */
  option(name: string, value?: string): string;
}

/** Turns records into what a collection is built from: the entries of a map, or the members of a set or list. */
export class Members {
  count = 0;
  readonly #options: MemberOptions;
  /** From the record with each number on, what to add to a record's number for its line. NaN within an array. */
  readonly #lineOffsets: [from: number, offset: number][] = [];
  /** A hint for input with only one record, which seems to wrap the real ones. */
  pathAdvice: string | undefined;
  /** Of an object that is read as a map: its first two arrays, and whether any property has another type. */
  readonly #arrays: [path: string, first: unknown][] = [];
  #isMixed = false;

  constructor(options: MemberOptions) {
    this.#options = options;
  }

  /** @throws RecordError if the record has no usable key */
  of(record: InputRecord): unknown {
    const { as, key: field } = this.#options;
    const { value, index, line } = record;
    if (this.count++ === 0 && index === undefined) this.pathAdvice = this.#suggestPath(value);
    if (as === "list") return value;
    if (as === "set")
      return (
        keyFromJson(value) ??
        fail(
          record,
          `the record is ${showValue(value)}, but a set holds strings, numbers and arrays of those${this.#firstAdvice()}`,
        )
      );
    const offset = index === undefined ? line! - this.count : Number.NaN;
    if (!Object.is(offset, this.#lineOffsets.at(-1)?.[1])) this.#lineOffsets.push([this.count, offset]);
    return field === undefined ? this.#pair(record) : this.#keyed(record, field);
  }

  noteProperty([name, value]: [string, unknown]): void {
    const inner = isPlainObject(value) && LIST_NAME.test(name) ? pathOfArray(value, mayBeRecord) : undefined;
    if (inner === undefined && !Array.isArray(value)) this.#isMixed ||= value !== null;
    else if (this.#arrays.length < 2)
      this.#arrays.push(inner === undefined ? [name, (value as unknown[])[0]] : [`${name}.${inner}`, {}]);
  }

  /** A hint for an object whose one array of records is among values of other types, or is named like a list. */
  get wrapperAdvice(): string | undefined {
    if (this.#arrays.length !== 1) return undefined;
    const { option } = this.#options;
    const [path, first] = this.#arrays[0]!;
    const isNamed = LIST_NAME.test(path.split(".")[0]!);
    const hasRecords = isPlainObject(first) || (isPair(first) && typeof first[0] === "string");
    // An empty page of results has only its name to show.
    if (first === undefined ? !isNamed : !hasRecords || !(isNamed || this.#isMixed)) return undefined;
    const key = isPair(first) ? "" : ` and ${option("key", "FIELD")}`;
    return `${this.#pathAdvice(path)}${key}. If its properties are the entries, add ${option("path", ".")}`;
  }

  /** Refuses an object whose properties were read as entries, but which turns out to be one of several records. */
  failObject(line: number): never {
    return fail({ line }, `the record is an object, ${NOT_A_PAIR}${this.#keyAdvice()}`);
  }

  /** @throws RecordError if two records of a map differ, so that one of them would be lost */
  readonly checkRepeat: OnRepeat = (key, entries, [first, later]) => {
    if (isDeepStrictEqual(first, later)) return;
    const [before, after] = entries.map(entry => {
      const [, offset] = this.#lineOffsets.findLast(([from]) => from <= entry + 1)!;
      return Number.isNaN(offset) ? `record ${entry + 1}` : `line ${entry + 1 + offset}`;
    });
    const advice = `choose a key that is unique, or add ${this.#options.option("allow-duplicates")} to keep the last record of each key`;
    throw new RecordError(`${after}: the key ${showValue(key)} is also that of ${before}, which differs: ${advice}`);
  };

  #pair(record: InputRecord): [Key, unknown] {
    const { value } = record;
    const key = isPair(value) ? keyFromJson(value[0]) : undefined;
    if (key !== undefined) return [key, (value as unknown[])[1]];
    // An array that starts with an object is taken for a pair, because some keys are written as objects.
    const advice = isPlainObject(Array.isArray(value) ? value[0] : value) ? this.#keyAdvice() : "";
    return fail(record, `the record is ${showValue(value)}, ${NOT_A_PAIR}${advice}`);
  }

  #keyAdvice(): string {
    return `: name the field with its key, as in ${this.#options.option("key", "id")}`;
  }

  #firstAdvice(): string {
    return this.count === 1 && this.pathAdvice !== undefined ? `. ${this.pathAdvice}` : "";
  }

  #keyed(record: InputRecord, field: string): [Key, unknown] {
    const { value } = record;
    const key = fieldOf(value, field);
    if (isKey(key)) return [key, value];
    // Also accept `[key, record]` pairs, which is how a map keyed by this field is exported as JSON Lines.
    if (isPair(value)) {
      const inner = fieldOf(value[1], field);
      if (isKey(value[0]) && isKey(inner) && isSameKey(value[0], inner)) return [inner, value[1]];
    }
    const name = JSON.stringify(field);
    if (key !== undefined)
      fail(record, `the field ${name} is ${showValue(key)}, but a key must be a string, a number or an array of those`);
    if (isPlainObject(value))
      fail(record, `the record has no field ${name}${listFields(Object.keys(value))}${this.#firstAdvice()}`);
    const { option } = this.#options;
    const advice = Array.isArray(value)
      ? `. For [key, value] pairs, use ${option("as", "map")} instead of ${option("key")}`
      : "";
    return fail(record, `the record is ${showValue(value)}, not an object with the field ${name}${advice}`);
  }

  /** Suggests the path of a nested array of records. If `record` has the key field, those must have it too. */
  #suggestPath(record: unknown): string | undefined {
    const { key: field } = this.#options;
    const isRecord = (value: unknown) => field !== undefined && isKey(fieldOf(value, field));
    const isList = (_: unknown, name: string, parent: object) =>
      field === undefined && (LIST_NAME.test(name) || (parent === record && Object.keys(parent).length === 1));
    const matchers = isRecord(record) ? [isRecord] : [isRecord, isPlainObject, isList];
    const path = matchers.map(matches => pathOfArray(record, matches)).find(path => path !== undefined);
    return path && this.#pathAdvice(path);
  }

  #pathAdvice(path: string): string {
    return `If the records are in ${JSON.stringify(path)}, add ${this.#options.option("path", path)}`;
  }
}

/** Whether the first element of an array is an object, or the array is empty. */
function mayBeRecord(first: unknown): boolean {
  return first === undefined || isPlainObject(first);
}

function isPair(value: unknown): value is [unknown, unknown] {
  return Array.isArray(value) && value.length === 2;
}

export function fail(record: Place, problem: string): never {
  throw new RecordError(`${placeOf(record)}: ${problem}`);
}

/** Reads the field of exactly this name. If there is none, dots in the name lead into nested objects. */
function fieldOf(value: unknown, field: string): unknown {
  if (!isPlainObject(value)) return undefined;
  if (Object.hasOwn(value, field)) return value[field];
  const parent = Object.keys(value).find(name => field.startsWith(`${name}.`));
  return parent === undefined ? undefined : fieldOf(value[parent], field.slice(parent.length + 1));
}

/** Returns the path of the first array whose first element matches. */
function pathOfArray(
  value: unknown,
  matches: (first: unknown, name: string, parent: object) => boolean,
  depth = 0,
): string | undefined {
  if (!isPlainObject(value) || depth === MAX_SUGGESTED_DEPTH) return undefined;
  for (const [name, member] of Object.entries(value)) {
    if (Array.isArray(member) && matches(member[0], name, value)) return name;
    const path = pathOfArray(member, matches, depth + 1);
    if (path !== undefined) return `${name}.${path}`;
  }
  return undefined;
}
