import { fstatSync } from "node:fs";
import { Option } from "commander";
import { NameTakenError, StoreNotFoundError } from "../../base/errors.ts";
import type { SharedMap, SharedSet } from "../../collections/index.ts";
import { loadArrow, openArrow } from "../../formats/arrow.ts";
import { merged } from "../../formats/change-collection.ts";
import {
  CHUNK_BYTES,
  type Chunks,
  chunksIn,
  GzipError,
  isGzip,
  limited,
  openInput,
  readAll,
} from "../../formats/chunks.ts";
import { DATA_FORMATS } from "../../formats/data-formats.ts";
import { explainFormat, mayBeValid, reasonOf } from "../../formats/file-formats.ts";
import { MAX_JSON_DEPTH, MAX_JSON_DIGITS } from "../../formats/json-parser.ts";
import { RecordError } from "../../formats/json-records.ts";
import { parseJsonLines } from "../../formats/parse-json.ts";
import { COLLECTION_KINDS, type ReadValue, readCollection } from "../../formats/read-collection.ts";
import type { MemoryLimit } from "../../server/memory/memory-limit.ts";
import type { ByteReader } from "../../snapshot/format/bytes.ts";
import { valuesOf } from "../../store/access.ts";
import type { PutOptions } from "../../store/options.ts";
import { Store } from "../../store/store.ts";
import { WITHOUT_COPY } from "../../store/wait/wait-options.ts";
import { MAX_VIEW_BYTES } from "../../store/write/drafts.ts";
import { type CollectionFlags, collectionRequestOf } from "../shared/collection-request.ts";
import {
  collect,
  command,
  DIRECTORY_OPTION,
  Failure,
  formatOption,
  STORE_OPTION,
  UsageError,
} from "../shared/command.ts";
import { inputName, limitMemory, MAX_EXPANSION_OPTION, optionOf, readingFile, useCommandFor } from "../shared/files.ts";
import { interruptible } from "../shared/interrupt.ts";
import { showProgress } from "../shared/progress.ts";
import { openToChange, type StoreOptions, storeNameOf, updateName } from "../shared/store-options.ts";

const KINDS = {
  json: "the file is JSON: put its value",
  jsonLines: "the file is JSON Lines: put an array of its values",
  csv: "the file is CSV or TSV: put an array of its records",
  lines: "the file has a string on each line: put an array of them",
  text: "the file is text: put a string",
  npy: "the file is a NumPy array: put a Tensor",
  arrow: "the file is an Arrow table (IPC stream or file): put a table",
  encoded: "the file is the output of encode(): put its value",
} as const;
type Kind = keyof typeof KINDS;

const CLASS_REFUSAL = "if you trust the file, add --allow-classes";

interface Options extends Omit<StoreOptions, "json">, Partial<Record<Kind, true>>, CollectionFlags {
  allowEmpty?: true;
  allowClasses?: true;
  pin?: boolean;
  pinName?: true;
  create?: true;
  maxExpansion?: number;
}

export const put = command("put", {
  usage: "NAME [FILE]",
  summary: "put a file or standard input into a store",
  about:
    "Stores the bytes of a file, or the value it contains, under a name. Without FILE, or with -, reads " +
    "standard input. Text and JSON may have a byte-order mark, UTF-16 encoding or Windows line endings. The " +
    `object stays until it is removed or replaced. JSON may be nested ${MAX_JSON_DEPTH} levels deep. Integers beyond 2^53 - 1 become BigInts of ` +
    `up to ${MAX_JSON_DIGITS} digits. A value or collection may be compressed with gzip. For other formats, such as ` +
    "Parquet, the error message suggests a conversion command. With --key or --as, the input is JSON Lines, " +
    "concatenated JSON values, a JSON array, CSV or an Arrow table, and its records are streamed into a collection. With " +
    "--key, each record needs a string, a number or an array of those in the field, which no other record has. " +
    "If no field has exactly that name, a.b means the field b of a. Input that can be read in two ways is refused, " +
    "with the options that settle it. Empty input, as from a program that failed, replaces nothing. With --merge, " +
    "the records are set in the existing map or set, all at once. Usually only the changes are written.",
  examples: [
    "plasmid put photo photo.jpg --store main --create",
    "plasmid put catalog products.jsonl --key sku --store main --replace",
    "plasmid put catalog changes.jsonl --key sku --merge --store main",
    "plasmid put prices prices.csv --key sku --columns price:number,active:boolean --store main",
    "plasmid put titles titles.tsv --key tconst --no-quotes --null '\\N' --store main",
    "plasmid put places places.geojson --path features --key id --store main",
    "plasmid put copy catalog.jsonl --as map --store main",
    "echo '{\"rate\":3}' | plasmid put config --json --store main --replace",
  ],
})
  .option(...STORE_OPTION)
  .option(...DIRECTORY_OPTION)
  .argument("<name>")
  .argument("[file]");
for (const [kind, about] of Object.entries(KINDS)) put.addOption(new Option(optionOf(kind as Kind), about));
put
  .option("--key <FIELD>", "the file has records: put a SharedMap of them, keyed by this field", collect)
  .addOption(
    new Option("--as <KIND>", "put a SharedMap of [key, value] pairs, a SharedSet or a SharedList").choices(
      COLLECTION_KINDS,
    ),
  )
  .option("--path <PATH>", "with --key or --as: the records are in this array, such as data or result.items", collect)
  .option("--columns <TYPES>", "convert these CSV columns from strings, as in price:number,active:boolean", collect)
  .option("--header", "the CSV has a header, even if it looks like data or repeats a name")
  .option("--no-header", "the CSV has no header: --columns lists all names, as in date,payee,amount:number")
  .option("--delimiter <CHARACTER>", "the character between CSV cells, or the word tab (default: detected)")
  .option("--encoding <NAME>", "the encoding of CSV or lines, such as windows-1252 (default: UTF-8)")
  .option("--quotes", "quotes enclose CSV cells, even where they could be text, as in TSV")
  .option("--no-quotes", "quotes in CSV are ordinary text")
  .option("--null <TEXT>", "store CSV cells with this text as null, such as NA; may be repeated", collect)
  .option("--ragged", "accept CSV rows with fewer or more cells than the header")
  .option("--skip-line <LINES>", "skip the CSV rows on these lines, such as 2 for a second header, or 1-3,9", collect)
  .option("--allow-duplicates", "of different records with the same key, keep the last")
  .option("--sorted", "order the map or set by key, for range and prefix queries")
  .option("--merge", "with --key or --as: keep the other entries of the name's map or set, if it has one")
  .option("--replace", "rebind the name if it is already taken")
  .option("--allow-empty", "with --replace: rebind the name even if the input is empty")
  .option("--allow-classes", "with --encoded: accept the automatic names of exported classes, if you trust the file")
  .option("--pin", "keep the object until it is unpinned or removed, even if it is replaced")
  .option("--pin-name", "keep the object as long as the name is bound to it, which is the default")
  .option("--no-pin", "let a full store evict the object")
  .option(...MAX_EXPANSION_OPTION)
  .option("--create", "create the store if it does not exist")
  .action(async (name: string, file = "-", options: Options) => {
    if (options.pinName && options.pin === false) throw new UsageError("--pin-name does not go with --no-pin");
    const kind = formatOption(KINDS, options);
    const request = collectionRequestOf(name, file, kind, options);
    const limit = limitMemory(file, options.maxExpansion);
    const { store, isNew } = openTarget(options);
    using _ = store;
    const putOptions: PutOptions = {
      name,
      replace: options.replace,
      pin: options.pinName ? "name" : options.pin,
      identity: kind !== "json" && kind !== "jsonLines" && !request?.isArray,
    };
    const putting = interruptible(signal =>
      readingFile(file, async (reader, fd) => {
        const of = sizeOf(fd);
        using _ = showProgress(name, () => ({ bytes: reader.position, of }));
        if (request === undefined && kind === undefined && of !== undefined && of < MAX_VIEW_BYTES)
          return await putBytes(store, reader, of, putOptions);
        reader.onRead = limit.count;
        const onDecompress = (bytes: number) => {
          limit.count(bytes);
          // The rows of even a small table can expand enormously.
          limit.watch();
        };
        const read =
          request === undefined
            ? await readValue(kind, reader, file, limit, options.allowClasses ? undefined : CLASS_REFUSAL)
            : await readCollection(await openInput(chunksOf(reader), limit.count), { ...request, onDecompress });
        if (options.merge) {
          // An update may rewrite the whole collection, however small the input is.
          limit.end();
          const changes = read.value as SharedMap | SharedSet;
          const change = (old: unknown) => {
            read.checkMerge?.(old);
            return merged(old, changes, { store: store.name, name });
          };
          return await updateName(store, name, change, { pin: putOptions.pin, signal });
        }
        if (read.isBlank && options.replace && !options.allowEmpty) await putEmpty(store, read.value, putOptions, file);
        else await store.putAsync(read.value, { ...putOptions, ...WITHOUT_COPY });
      }),
    );
    await putting.catch(error => {
      if (isNew) destroyUnused(store, options);
      if (error instanceof GzipError) throw new Failure(`${inputName(file)} is not valid gzip: ${error.message}`);
      throw error instanceof RecordError ? new Failure(error.message, { cause: error }) : error;
    });
  });

/** Puts the value of an empty input, unless that would replace an object. */
async function putEmpty(store: Store, value: unknown, options: PutOptions, file: string): Promise<void> {
  try {
    await store.putAsync(value, { ...options, replace: false });
  } catch (error) {
    if (!(error instanceof NameTakenError)) throw error;
    const name = JSON.stringify(options.name);
    throw new Failure(
      `${inputName(file)} is empty, so ${name} was not replaced: if that is intended, add --allow-empty`,
    );
  }
}

function openTarget(options: Options): { store: Store; isNew: boolean } {
  try {
    return { store: openToChange(options), isNew: false };
  } catch (error) {
    if (!(error instanceof StoreNotFoundError)) throw error;
    if (options.create) {
      const store = Store.open(storeNameOf(options), { directory: options.directory });
      return { store, isNew: true };
    }
    throw new Failure(`there is no store "${storeNameOf(options)}": create it with --create, or name another --store`);
  }
}

/** Destroys a store that this command created, unless another process is already using it. */
function destroyUnused(store: Store, { directory }: Options): void {
  const { clients, sealedTotal } = store.stats();
  store.close();
  if (clients === 1 && sealedTotal === 0) Store.destroy(store.name, { directory });
}

/** Returns the size of a regular file, or undefined if unknown. Size 0 counts as unknown: files in /proc report it. */
function sizeOf(fd: number): number | undefined {
  const info = fstatSync(fd);
  return info.isFile() && info.size > 0 ? info.size : undefined;
}

async function putBytes(store: Store, reader: ByteReader, size: number, options: PutOptions): Promise<void> {
  // Read the file directly into the object's memory, without an intermediate buffer.
  using draft = await valuesOf(store).drafts.allocateBytes(size, options);
  const length = await reader.fill(draft.ownView);
  if (length < size || (await reader.take(1)).length > 0)
    throw new Failure("the file changed while it was being read: try again");
  draft.seal();
}

async function* chunksOf(reader: ByteReader): Chunks {
  // Don't read again after a short chunk: a terminal would wait for a second Ctrl-D.
  for (let length = CHUNK_BYTES; length === CHUNK_BYTES;) {
    const chunk = await reader.take(CHUNK_BYTES);
    length = chunk.length;
    yield chunk;
  }
}

/** Reads the whole input, as bytes or as a value of this kind. */
async function readValue(
  kind: Kind | undefined,
  reader: ByteReader,
  file: string,
  limit: MemoryLimit,
  refusal: string | undefined,
): Promise<ReadValue> {
  const tooLarge = () => new Failure("the input must be smaller than 4 GiB");
  let bytes = await reader.take(MAX_VIEW_BYTES);
  if (bytes.length === MAX_VIEW_BYTES) throw tooLarge();
  if (kind === undefined) return { value: bytes, isBlank: bytes.length === 0 };
  if (isGzip(bytes))
    bytes = await readAll(
      limited((await openInput(chunksIn(bytes), limit.count)).chunks, MAX_VIEW_BYTES - 1, tooLarge),
    );
  const value = await parse(kind, bytes, file, limit, refusal);
  return { value, isBlank: (kind === "text" || kind === "jsonLines") && (value as string | unknown[]).length === 0 };
}

async function parse(
  kind: Kind,
  bytes: Uint8Array,
  file: string,
  limit: MemoryLimit,
  refusal?: string,
): Promise<unknown> {
  if (kind === "arrow") await loadArrow();
  try {
    if (kind === "arrow") {
      const { convertedBytes = 0, read } = openArrow(bytes);
      limit.count(convertedBytes);
      return read();
    }
    return kind === "jsonLines"
      ? parseJsonLines(bytes)
      : DATA_FORMATS.find(({ name }) => name === kind)!.read(bytes, refusal);
  } catch (error) {
    const explanation = explainFormat(bytes, kind, format =>
      format === "save" ? useCommandFor(format) : `use ${optionOf(format)}`,
    );
    const what: Partial<Record<Kind, string>> = {
      json: "valid JSON",
      jsonLines: "valid JSON Lines",
      text: "valid text",
      npy: "a valid .npy file",
      arrow: "valid Arrow",
      encoded: "a valid encoded value",
    };
    const problem = mayBeValid(error, explanation) ? "cannot be stored" : `is not ${what[kind]}`;
    throw new Failure(`${inputName(file)} ${problem}: ${reasonOf(error, explanation)}`, { cause: error });
  }
}
