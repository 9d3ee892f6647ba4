import { isView, parseFormat } from "../format.ts";
import { emptyArray, type StoredArray, type StoredBatch, type StoredField, type StoredSchema } from "../stored.ts";
import { buildFlatBuffer, type Fields } from "./flatbuffers.ts";
import { joinDeltas, mergeDictionaries } from "./merge.ts";
import { CONTINUATION, Kind, MAGIC, Version } from "./messages.ts";
import { writeSchema } from "./schema.ts";

export type IpcFormat = "stream" | "file";

const ZEROS = new Uint8Array(8);

const padding = (length: number) => (8 - (length % 8)) % 8;
const bytesOf = ({ buffer, byteOffset, byteLength }: ArrayBufferView) => new Uint8Array(buffer, byteOffset, byteLength);

/**
 * Returns the pieces of an uncompressed stream or file. Only dictionaries that are merged, and their indexes, are copied.
 *
 * @throws InvalidArgumentError if the format cannot hold the table's dictionaries.
 */
export function writeIpc(schema: StoredSchema, batches: readonly StoredBatch[], format: IpcFormat): Uint8Array[] {
  const writer = new Writer();
  const header = writeSchema(schema, writer.dictionaryIds);
  const isFile = format === "file";
  if (isFile) writer.add(Buffer.from(MAGIC.padEnd(8, "\0")));
  writer.message(Kind.SCHEMA, header, []);
  for (const { length, columns } of isFile ? mergeDictionaries(schema, batches) : batches)
    writer.message(Kind.BATCH, ...writer.batch(length, schema.fields, columns));
  writer.add(Int32Array.of(CONTINUATION, 0));
  if (isFile) writer.footer(header);
  return writer.pieces;
}

class Writer {
  readonly pieces: Uint8Array[] = [];
  readonly dictionaryIds = new Map<StoredField, number>();
  #length = 0;
  /** For each kind of message: the offset, metadata length and body length of each one, for the footer. */
  readonly #blocks = new Map<number, number[]>();
  /** The dictionary last written for each field, so that an unchanged one is not written again. */
  readonly #sent = new Map<StoredField, readonly StoredArray[]>();

  add(piece: ArrayBufferView): void {
    if (piece.byteLength > 0) this.pieces.push(bytesOf(piece));
    this.#length += piece.byteLength;
  }

  message(kind: number, header: Fields, body: readonly ArrayBufferView[]): void {
    const bodyLength = body.reduce((sum, { byteLength }) => sum + byteLength + padding(byteLength), 0);
    const metadata = buildFlatBuffer([Version.V5, kind, { table: header }, bodyLength]);
    this.#blocks.getOrInsert(kind, []).push(this.#length, 8 + metadata.length, bodyLength);
    this.add(Int32Array.of(CONTINUATION, metadata.length));
    this.add(metadata);
    for (const buffer of body) {
      this.add(buffer);
      this.add(ZEROS.subarray(0, padding(buffer.byteLength)));
    }
  }

  /** Writes the dictionaries that the arrays need, and returns the header and body of their batch. */
  batch(
    length: number,
    fields: readonly StoredField[],
    arrays: readonly StoredArray[],
  ): [header: Fields, body: ArrayBufferView[]] {
    const [nodes, regions, variadicCounts]: [number[], number[], number[]] = [[], [], []];
    const body: ArrayBufferView[] = [];
    let offset = 0;
    const visit = (field: StoredField, { length, nullCount, buffers, children, dictionary }: StoredArray) => {
      nodes.push(length, nullCount);
      if (isView(parseFormat(field.format))) variadicCounts.push(buffers.length - 2);
      for (const buffer of buffers) {
        const bytes = buffer?.byteLength ?? 0;
        regions.push(offset, bytes);
        offset += bytes + padding(bytes);
        if (buffer !== null) body.push(buffer);
      }
      for (const [i, child] of (field.children ?? []).entries()) visit(child, children![i]!);
      if (dictionary !== undefined) this.#dictionary(field, dictionary);
    };
    for (const [i, field] of fields.entries()) visit(field, arrays[i]!);
    const header: Fields = [
      length,
      { numbers: nodes, bytes: 8, members: 2 },
      { numbers: regions, bytes: 8, members: 2 },
      undefined,
      variadicCounts.length === 0 ? undefined : { numbers: variadicCounts, bytes: 8 },
    ];
    return [header, body];
  }

  #dictionary(field: StoredField, chunks: readonly StoredArray[]): void {
    if (this.#sent.get(field) === chunks) return;
    this.#sent.set(field, chunks);
    const values = field.dictionary!;
    for (const [i, chunk] of (chunks.length > 0 ? joinDeltas(values, chunks) : [emptyArray(values)]).entries()) {
      const [data, body] = this.batch(chunk.length, [values], [chunk]);
      this.message(Kind.DICTIONARY, [this.dictionaryIds.get(field), { table: data }, i > 0], body);
    }
  }

  footer(schema: Fields): void {
    const blocks = (kind: number) => ({ numbers: this.#blocks.get(kind) ?? [], bytes: 8, members: 3 }) as const;
    const footer = buildFlatBuffer([Version.V5, { table: schema }, blocks(Kind.DICTIONARY), blocks(Kind.BATCH)]);
    this.add(footer);
    this.add(Int32Array.of(footer.length));
    this.add(Buffer.from(MAGIC));
  }
}
