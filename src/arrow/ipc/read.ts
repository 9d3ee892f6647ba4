import { InvalidArgumentError } from "../../base/errors.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import { deepEquals } from "../../runtime/values/values.ts";
import { bufferCount, hasValidity, isView, parseFormat, Type } from "../format.ts";
import { emptyArray, type StoredArray, type StoredBatch, type StoredField, type StoredSchema } from "../stored.ts";
import { toLittleEndian } from "./byte-order.ts";
import { codecOf, declaredLength, decompress } from "./compression.ts";
import { check } from "./flatbuffers.ts";
import { Kind, type Message, readMessages, Version } from "./messages.ts";
import { isBigEndian, readSchema } from "./schema.ts";

// The IPC readers of apache-arrow and flechette are not used: they trust declared lengths and misread some valid input.

/** Maximum decompressed size of a stream or file. Matches the limit for uncompressed input. */
const MAX_DECOMPRESSED_BYTES = 2 ** 32;

export interface IpcArray extends StoredArray {
  /** How many values the dictionary had when this array was read. Values appended later are invalid for this array. */
  readonly dictionaryLength?: number;
}

/** Reads an IPC stream or file. Columns are views of the input, unless it is compressed or big-endian. */
export class IpcReader {
  readonly schema: StoredSchema;
  /** The bytes after the last message of a stream. */
  readonly rest: Uint8Array;
  /** The total length of the buffers that must be decompressed or byte-swapped; undefined if all can be used in place. */
  readonly convertedBytes: number | undefined;
  readonly #isFile: boolean;
  readonly #isBigEndian: boolean;
  readonly #ids = new Map<StoredField, bigint>();
  readonly #bodies: Body[] = [];
  readonly #dictionaries = new Map<bigint, StoredArray[]>();
  readonly #dictionaryLengths = new Map<StoredArray[], number>();
  /** Dictionaries that a batch has already used, but whose message has not been read yet. */
  readonly #awaited = new Set<StoredArray[]>();

  /** @throws RangeError if the bytes are damaged, InvalidArgumentError if they are not supported */
  constructor(bytes: Uint8Array) {
    // Convert to a plain Uint8Array, because `slice` does not copy if the array is a Buffer.
    const { isFile, schema, messages, rest } = readMessages(
      new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length),
    );
    this.schema = readSchema(schema, this.#ids);
    this.rest = rest;
    this.#isFile = isFile;
    this.#isBigEndian = isBigEndian(schema);
    for (const message of messages) {
      const { kind, header } = message;
      if (kind !== Kind.SCHEMA) this.#bodies.push(new Body(message));
      else check(isBigEndian(header) === this.#isBigEndian && deepEquals(readSchema(header, new Map()), this.schema));
    }
    const converted = this.#bodies.filter(({ codec }) => codec !== undefined || this.#isBigEndian);
    if (converted.length === 0) return;
    this.convertedBytes = converted
      .flatMap(({ buffers, codec }) => buffers.map(buffer => (codec ? declaredLength(buffer) : buffer.length)))
      .reduce((sum, length) => sum + length, 0);
  }

  /** Reads the record batches. Call it only once; pass the result to `checkBatches`. @throws like the constructor */
  read(): StoredBatch[] {
    if ((this.convertedBytes ?? 0) > MAX_DECOMPRESSED_BYTES) {
      throw new InvalidArgumentError(
        `the Arrow data expands to ${formatBytes(this.convertedBytes!)}, and the limit is ${formatBytes(MAX_DECOMPRESSED_BYTES)}`,
        {},
        "Split the table.",
      );
    }
    const valueFields = new Map<bigint, StoredField>();
    for (const [{ dictionary }, id] of this.#ids) {
      check(layoutOf(valueFields.getOrInsert(id, dictionary!)) === layoutOf(dictionary!));
      this.#dictionaries.set(id, []);
    }
    const batches: StoredBatch[] = [];
    for (const body of this.#bodies) {
      if (body.message.kind === Kind.DICTIONARY) this.#dictionary(body, valueFields);
      else batches.push({ length: body.length, columns: this.schema.fields.map(field => this.#array(field, body)) });
    }
    for (const [id, chunks] of this.#dictionaries) {
      if (chunks.length > 0) continue;
      check(!this.#awaited.has(chunks));
      chunks.push(emptyArray(valueFields.get(id)!));
    }
    return batches;
  }

  #dictionary(body: Body, valueFields: ReadonlyMap<bigint, StoredField>): void {
    const { header } = body.message;
    const id = header.bigint(0);
    const isDelta = header.number(2, 1) !== 0;
    const chunks = this.#dictionaries.get(id);
    check(chunks !== undefined && (chunks.length > 0 ? isDelta || !this.#isFile : !isDelta));
    const chunk = this.#array(valueFields.get(id)!, body);
    // A delta is appended in place, so all batches share one dictionary. The indexes of earlier batches stay valid.
    const current = isDelta || chunks.length === 0 ? chunks : [];
    current.push(chunk);
    this.#dictionaries.set(id, current);
    this.#dictionaryLengths.set(current, (this.#dictionaryLengths.get(current) ?? 0) + chunk.length);
  }

  #array(field: StoredField, body: Body): IpcArray {
    const type = parseFormat(field.format);
    const [length, nulls] = body.nextNode();
    // Before metadata version 5, unions and run-end encoded arrays had a validity bitmap.
    if (!hasValidity(type) && type.typeId !== Type.Null && body.message.version < Version.V5) {
      body.nextBuffer();
      check(nulls === 0);
    }
    check(type.typeId !== Type.RunEndEncoded || nulls <= 0);
    const buffers: (Uint8Array | null)[] = [];
    for (let left = bufferCount(type) + (isView(type) ? body.nextVariadicCount() : 0); left > 0; left--) {
      const buffer = body.nextBuffer();
      buffers.push(this.#isBigEndian ? toLittleEndian(type, buffers.length, buffer) : buffer);
    }
    if (hasValidity(type) && nulls === 0) buffers[0] = null;
    const nullCount = type.typeId === Type.Null ? length : hasValidity(type) ? nulls : 0;
    const children = field.children?.map(child => this.#array(child, body));
    const dictionary = field.dictionary && this.#dictionaries.get(this.#ids.get(field)!)!;
    if (dictionary?.length === 0 && nullCount < length) this.#awaited.add(dictionary);
    const dictionaryLength = dictionary && !this.#isFile ? this.#dictionaryLengths.get(dictionary) : undefined;
    return { length, nullCount, buffers, children, dictionary, dictionaryLength };
  }
}

/** Returns a string that describes a field's layout. Only fields with the same layout can share a dictionary. */
function layoutOf({ format, children = [], dictionary }: StoredField): string {
  return `${format}(${(dictionary ? [dictionary] : children).map(layoutOf)})`;
}

/** A cursor over the lengths, null counts and buffers of one batch or dictionary, in depth-first field order. */
class Body {
  readonly message: Message;
  readonly length: number;
  readonly codec: ReturnType<typeof codecOf> | undefined;
  readonly buffers: Uint8Array[] = [];
  readonly #nodes: number[];
  readonly #variadicCounts: number[];
  #node = 0;
  #buffer = 0;
  #variadic = 0;

  constructor(message: Message) {
    const { kind, header, version, body } = message;
    const batch = kind === Kind.DICTIONARY ? header.table(1) : header;
    check(batch !== undefined && (kind === Kind.DICTIONARY || kind === Kind.BATCH));
    this.message = message;
    this.length = batch.number(0, 8);
    this.#nodes = batch.numbers(1, 8, 2);
    this.#variadicCounts = batch.numbers(4, 8);
    check(this.length >= 0 && (this.#nodes[0] ?? this.length) === this.length);
    const compression = batch.table(3);
    this.codec = compression && codecOf(compression);
    // Before metadata version 4, each buffer's entry had a page number in front of its offset and length.
    const members = version < Version.V4 ? 3 : 2;
    const regions = batch.numbers(2, 8, members);
    for (let i = members - 2, total = 0; i < regions.length; i += members) {
      const [offset, length] = [regions[i]!, regions[i + 1]!];
      // Limit the total size: overlapping buffers could make a small body arbitrarily slow to process.
      total += length;
      check(offset >= 0 && length >= 0 && offset + length <= body.length && total <= body.length);
      this.buffers.push(body.subarray(offset, offset + length));
    }
  }

  nextNode(): [length: number, nullCount: number] {
    check(this.#node < this.#nodes.length);
    return [this.#nodes[this.#node++]!, this.#nodes[this.#node++]!];
  }

  nextBuffer(): Uint8Array {
    const buffer = this.buffers[this.#buffer++];
    check(buffer !== undefined);
    return this.codec === undefined ? buffer : decompress(this.codec, buffer);
  }

  nextVariadicCount(): number {
    const count = this.#variadicCounts[this.#variadic++] ?? 0;
    check(count >= 0);
    return count;
  }
}
