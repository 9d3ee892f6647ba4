/** Builds the SharedMap of `plasmid put --key`. */
import { showValue } from "../../base/arguments.ts";
import { decodeTextStream } from "../../base/text-file.ts";
import { type Key, SharedMap } from "../../collections/index.ts";
import { isKey } from "../../collections/keys.ts";
import { isPlainObject } from "../../forms/entry.ts";
import { explainFormat, reasonOf } from "../../forms/file-formats.ts";
import { type JsonRecord, placeOf, readRecords } from "../../forms/json-records.ts";
import type { ByteReader } from "../../transfer/bytes.ts";
import { Failure } from "./command.ts";
import { useCommandFor } from "./files.ts";

const CHUNK_BYTES = 65_536;
/** Only this many keys stay in the heap, to name an example of a duplicate. */
const MAX_REMEMBERED_KEYS = 10_000;
const MAX_SHOWN_FIELDS = 10;

export interface KeyedRecords {
  readonly map: SharedMap;
  readonly warning: string | undefined;
}

/**
 * Reads JSON Lines or a JSON array into a map of the records by `field`. `source` names the input in messages.
 *
 * @throws Failure if the input is invalid, or a record has no usable key
 */
export async function readKeyedRecords(
  reader: ByteReader,
  source: string,
  field: string,
  sorted: boolean,
): Promise<KeyedRecords> {
  const head = await reader.take(CHUNK_BYTES);
  const duplicates = new Duplicates();
  async function* entries(): AsyncGenerator<[Key, unknown]> {
    try {
      for await (const record of readRecords(decodeTextStream(chunksOf(head, reader)))) {
        const key = keyOf(record, field, source);
        duplicates.add(key, record);
        yield [key, record.value];
      }
    } catch (error) {
      if (!(error instanceof SyntaxError || error instanceof TypeError)) throw error;
      const explanation =
        duplicates.records > 0
          ? undefined
          : explainFormat(head, "jsonLines", format => `${useCommandFor(format)}, without --key`);
      throw new Failure(`${source} is not valid JSON Lines or a JSON array: ${reasonOf(error, explanation)}`);
    }
  }
  const map = await SharedMap.fromAsync(entries(), { sorted });
  return { map, warning: map.size === 0 ? `${source} has no records` : duplicates.describe(map.size) };
}

async function* chunksOf(head: Uint8Array, reader: ByteReader): AsyncGenerator<Uint8Array> {
  let chunk = head;
  // Don't read again after a short chunk: a terminal would wait for a second Ctrl-D.
  for (; chunk.length === CHUNK_BYTES; chunk = await reader.take(CHUNK_BYTES)) yield chunk;
  yield chunk;
}

function keyOf(record: JsonRecord, field: string, source: string): Key {
  const key = fieldOf(record.value, field);
  if (isKey(key)) return key;
  throw new Failure(`${source}, ${placeOf(record)}: ${keyProblem(record.value, field, key)}`);
}

/** Reads the field of exactly this name. If there is none, dots in the name lead into nested objects. */
function fieldOf(value: unknown, field: string): unknown {
  if (!isPlainObject(value)) return undefined;
  if (Object.hasOwn(value, field)) return value[field];
  const parent = Object.keys(value).find(name => field.startsWith(`${name}.`));
  return parent === undefined ? undefined : fieldOf(value[parent], field.slice(parent.length + 1));
}

function keyProblem(value: unknown, field: string, key: unknown): string {
  const name = JSON.stringify(field);
  if (!isPlainObject(value)) return `the record is ${showValue(value)}, not an object with the field ${name}`;
  if (key !== undefined) return `the field ${name} is ${showValue(key)}, but a key must be a string or a number`;
  const fields = Object.keys(value);
  const shown = fields.slice(0, MAX_SHOWN_FIELDS).map(showValue);
  if (fields.length > shown.length) shown.push("…");
  return `the record has no field ${name}${shown.length === 0 ? "" : `; it has ${shown.join(", ")}`}`;
}

class Duplicates {
  records = 0;
  readonly #keys = new Set<Key>();
  #example = "";

  add(key: Key, record: JsonRecord): void {
    this.records++;
    if (this.#example !== "") return;
    if (this.#keys.has(key)) this.#example = `, such as ${showValue(key)} at ${placeOf(record)}`;
    else if (this.#keys.size < MAX_REMEMBERED_KEYS) this.#keys.add(key);
  }

  /** Returns a warning if there were more records than `distinct` keys. */
  describe(distinct: number): string | undefined {
    const count = this.records - distinct;
    if (count === 0) return undefined;
    const verb = count === 1 ? "has" : "have";
    return `${count} of ${this.records} records ${verb} a duplicate key${this.#example}; the last record of each key is kept`;
  }
}
