import { fstatSync } from "node:fs";
import { Option } from "commander";
import { StoreNotFoundError } from "../../base/errors.ts";
import { loadArrow } from "../../forms/arrow.ts";
import { explainFormat, reasonOf } from "../../forms/file-formats.ts";
import { FORMS } from "../../forms/forms.ts";
import { MAX_JSON_DEPTH, MAX_JSON_DIGITS } from "../../forms/json-parser.ts";
import { parseJsonLines } from "../../forms/parse-json.ts";
import type { PutOptions } from "../../store/options.ts";
import { Store } from "../../store/store.ts";
import type { ByteReader } from "../../transfer/bytes.ts";
import { command, DIRECTORY_OPTION, Failure, formatOption, STORE_OPTION, UsageError } from "../shared/command.ts";
import { optionOf, readingFile, useCommandFor } from "../shared/files.ts";
import { interruptible } from "../shared/interrupt.ts";
import { readKeyedRecords } from "../shared/keyed-records.ts";
import { report } from "../shared/output.ts";
import { showProgress } from "../shared/progress.ts";
import { openStore, type StoreOptions, storeNameOf } from "../shared/store-options.ts";

const MAX_VIEW_BYTES = 2 ** 32;

const KINDS = {
  json: "the file is JSON: put its value",
  jsonLines: "the file is JSON Lines: put an array of its values",
  text: "the file is text: put a string",
  npy: "the file is a NumPy array: put a Tensor",
  arrow: "the file is an Arrow table (IPC stream or file): put a table",
  encoded: "the file is the output of encode(): put its value",
} as const;
type Kind = keyof typeof KINDS;

interface Options extends Omit<StoreOptions, "json">, Partial<Record<Kind, true>> {
  key?: string;
  sorted?: true;
  replace?: true;
  pin?: true;
  pinName?: true;
  create?: true;
}

export const put = command("put", {
  usage: "NAME [FILE]",
  summary: "put a file or standard input into a store",
  about:
    "Stores the bytes of a file, or the value it contains, under a name. Without FILE, or with -, reads " +
    "standard input. Text and JSON may have a byte-order mark, UTF-16 encoding or Windows line endings. Without " +
    "--pin, the object may be evicted when the store needs space, and is evicted immediately if it is larger " +
    `than the store. JSON may be nested ${MAX_JSON_DEPTH} levels deep. Integers that a double cannot hold ` +
    `become BigInts of up to ${MAX_JSON_DIGITS} digits. For other formats, such as Parquet, CSV or gzip, the ` +
    "error message suggests a conversion command. With --key, the input is JSON Lines or a JSON array of objects, " +
    "and is streamed into a SharedMap of these records. Each record needs a string or number in the field; of " +
    "records with the same key, the last is kept. If no field has exactly that name, a.b means the field b of a.",
  examples: [
    "plasmid put photo photo.jpg --store main --create --pin",
    "plasmid put catalog products.jsonl --key sku --store main --replace --pin-name",
    "echo '{\"rate\":3}' | plasmid put config --json --store main --replace",
  ],
})
  .option(...STORE_OPTION)
  .option(...DIRECTORY_OPTION)
  .argument("<name>")
  .argument("[file]");
for (const [kind, about] of Object.entries(KINDS)) put.addOption(new Option(optionOf(kind as Kind), about));
put
  .option("--key <FIELD>", "the file has JSON records: put a SharedMap of them, keyed by this field")
  .option("--sorted", "with --key: order the map by key, for range and prefix queries")
  .option("--replace", "rebind the name if it is already taken")
  .option("--pin", "keep the object until it is unpinned or removed")
  .option("--pin-name", "keep the object as long as the name is bound to it")
  .option("--create", "create the store if it does not exist")
  .action(async (name: string, file = "-", options: Options) => {
    const kind = formatOption(KINDS, options);
    const { key, sorted = false } = options;
    if (sorted && key === undefined) throw new UsageError("--sorted needs --key FIELD");
    if (key !== undefined && kind !== undefined && kind !== "json" && kind !== "jsonLines")
      throw new UsageError(`--key reads JSON Lines or a JSON array, so it cannot be combined with ${optionOf(kind)}`);
    const { store, isNew } = openTarget(options);
    using _ = store;
    const putOptions: PutOptions = { name, replace: options.replace, pin: options.pinName ? "name" : options.pin };
    let warning: string | undefined;
    const putting = interruptible(() =>
      readingFile(file, async (reader, fd) => {
        const of = sizeOf(fd);
        using _ = showProgress(name, () => ({ bytes: reader.position, of }));
        if (key !== undefined) {
          const records = await readKeyedRecords(reader, inputName(file), key, sorted);
          await store.putAsync(records.map, putOptions);
          warning = records.warning;
        } else if (kind === undefined) await putBytes(store, reader, of, putOptions);
        else await store.putAsync(await parse(kind, await readAll(reader), file), putOptions);
      }),
    );
    await putting.catch(error => {
      if (isNew) destroyUnused(store, options);
      throw error;
    });
    if (warning !== undefined) report(`warning: ${warning}`);
  });

function inputName(file: string): string {
  return file === "-" ? "the standard input" : file;
}

function openTarget(options: Options): { store: Store; isNew: boolean } {
  try {
    return { store: openStore(options), isNew: false };
  } catch (error) {
    if (!(error instanceof StoreNotFoundError)) throw error;
    if (options.create) {
      const store = Store.open(storeNameOf(options), { directory: options.directory, convert: false });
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

async function putBytes(
  store: Store,
  reader: ByteReader,
  size: number | undefined,
  options: PutOptions,
): Promise<void> {
  if (size === undefined || size >= MAX_VIEW_BYTES) {
    await store.putAsync(await readAll(reader), options);
    return;
  }
  // Read the file directly into the object's memory, without an intermediate buffer.
  using draft = await store.internals.drafts.allocateBytes(size, options);
  const length = await reader.fill(draft.view);
  if (length < size || (await reader.take(1)).length > 0)
    throw new Failure("the file changed while it was being read: try again");
  draft.seal();
}

async function readAll(reader: ByteReader): Promise<Uint8Array> {
  const bytes = await reader.take(MAX_VIEW_BYTES);
  if (bytes.length === MAX_VIEW_BYTES) throw new Failure("the input must be smaller than 4 GiB");
  return bytes;
}

async function parse(kind: Kind, bytes: Uint8Array, file: string): Promise<unknown> {
  if (kind === "arrow") await loadArrow();
  try {
    return kind === "jsonLines" ? parseJsonLines(bytes) : FORMS.find(({ name }) => name === kind)!.read(bytes);
  } catch (error) {
    const explanation = explainFormat(bytes, kind, format =>
      format === "save" ? useCommandFor(format) : `use ${optionOf(format)}`,
    );
    const what = {
      json: "valid JSON",
      jsonLines: "valid JSON Lines",
      text: "valid text",
      npy: "a valid .npy file",
      arrow: "valid Arrow",
      encoded: "a valid encoded value",
    };
    throw new Failure(`${inputName(file)} is not ${what[kind]}: ${reasonOf(error, explanation)}`, { cause: error });
  }
}
