import { BadNameError, NotSealedError } from "../../base/errors.ts";
import { printable, printableLines } from "../../base/text/printable.ts";
import { DecodeError } from "../../codec/index.ts";
import { isTable, toArrow } from "../../formats/arrow.ts";
import { isCollection } from "../../formats/collections.ts";
import { DATA_FORMATS, type DataFormat } from "../../formats/data-formats.ts";
import { entryAt } from "../../formats/entry.ts";
import { collectionJson, collectionLines, JsonLossError, type JsonOptions, toJson } from "../../formats/to-json.ts";
import { writeJson } from "../../formats/write-json.ts";
import { isRefText, ObjectRef } from "../../object/ref.ts";
import { inspectorOf, refsOf, structuresOf } from "../../store/access.ts";
import type { Lease } from "../../store/read/lease.ts";
import type { Store } from "../../store/store.ts";
import { prefixOfKind, StructureKind, type StructureName } from "../../store/structure-name.ts";
import { parseTarget, type Target } from "../../store/target.ts";
import { counterValueOf } from "../../sync/counter.ts";
import {
  CacheKey,
  type CacheOptions,
  cacheOf,
  isAboutKeys,
  NAMESPACE_OPTION,
  withCacheStore,
} from "../shared/cache-key.ts";
import { collect, command, count, DIRECTORY_OPTION, Failure, formatOption, STORE_OPTION } from "../shared/command.ts";
import { withDecoded } from "../shared/decode.ts";
import { extensionOf, type FileFormat, formatOfFile, plainBytes } from "../shared/file-extensions.ts";
import { optionOf, writingFile } from "../shared/files.ts";
import { interruptible } from "../shared/interrupt.ts";
import { print } from "../shared/output.ts";
import { showProgress } from "../shared/progress.ts";
import { readable } from "../shared/readable.ts";
import { openEncoded, type StoreOptions } from "../shared/store-options.ts";

const KINDS = {
  json: "as JSON; arrays, tensors, tables, Maps, Sets and dates become their closest JSON equivalent",
  jsonLines: "as JSON Lines, with the same equivalents",
  raw: "the bytes of an array, or a string unchanged",
  npy: "an array or Tensor as a NumPy .npy file",
  arrow: "a table as an Arrow IPC stream",
  encoded: "the output of encode(); works for any value",
} as const;
type Kind = keyof typeof KINDS;

/** Characters of JSON that are encoded and written together. */
const BATCH_LENGTH = 65_536;

interface Options extends Omit<StoreOptions, "json">, CacheOptions, Partial<Record<Kind, true>> {
  key?: string[];
  output?: string;
  depth: number;
}

export const get = command("get", {
  usage: "NAME",
  summary: "print an object, or write it to a file",
  about:
    "On a terminal, prints an object as a tree or table. When writing a file, the extension selects the format: " +
    ".json, .jsonl, .npy, .arrow, .feather or .arrows. For a pipe or an unknown extension, the value's default " +
    "format is used: bytes, text, JSON, .npy or Arrow. A format option overrides both. Never runs code from the " +
    "value, and does not need its classes. --key selects one entry: of a map or plain object by its key, or of a " +
    "list or array by its index. For a set it prints true. A missing key gives exit code 1. Of a SharedMap, " +
    "SharedSet or SharedList, only the selected or printed entries are decoded. For a cache, NAME is a key. " +
    "NAME can also be a counter or a channel. If an object has the same name, write it as `plasmid ls` does: " +
    "`counter served`. " +
    "A .jsonl file has a line for each element, or for each [key, value] pair of a map, and put --as reads it back. " +
    "Without --json or --json-lines, a value is refused if JSON would lose a part of it. A new file has mode 0600. " +
    "A terminal shows only the beginning of a long array; --json prints all of it.",
  examples: [
    "plasmid get config --store main",
    "plasmid get catalog --key sku-17 --store main",
    "plasmid get catalog --key sku-17 --key name --store main",
    "plasmid get catalog -o catalog.jsonl --store main",
    "plasmid get /users --cache pages",
    "plasmid get served --store main",
    "plasmid get features --json --store main | jq .",
    "plasmid get features -o features.npy --store main",
    "plasmid get photo -o photo.jpg --store main",
  ],
})
  .option(...STORE_OPTION)
  .option(...DIRECTORY_OPTION)
  .argument("<name>")
  .option("--cache <NAME>", "read a key of this cache, instead of an object of --store")
  .option(...NAMESPACE_OPTION)
  .option(
    "--key <KEY>",
    'get only this entry; repeat it for nested entries. 17 finds the string, or else the number or BigInt; ["DE",17] finds an array',
    collect,
  )
  .option("-o, --output <FILE>", "write to this file")
  .option("--depth <N>", "depth of the printed tree", count("--depth"), 8);
for (const [kind, about] of Object.entries(KINDS)) get.option(optionOf(kind as Kind), about);
get.action(async (name: string, options: Options) => {
  const kind = formatOption(KINDS, options);
  using store = openEncoded(withCacheStore(options));
  const cacheKey = cacheKeyOf(store, name, options);
  // Install no Ctrl-C handler while formatting: a large value blocks the event loop, so the handler could not run.
  const output = async (stored: unknown) => {
    const whole = cacheKey === undefined ? stored : cacheKey.valueIn(stored, options.directory);
    const value = entryAt(whole, options.key ?? []);
    if (options.output === undefined && process.stdout.isTTY && (kind === undefined || kind === "json")) {
      print(kind === "json" ? nearestJson(value, { indent: 2 }) : readable(value, options.depth));
      return;
    }
    if (options.output === undefined && process.stdout.isTTY && kind !== "jsonLines")
      throw new Failure(`--${kind} cannot be printed on a terminal: write it to a file with -o, or to a pipe`);
    const bytes = await bytesOf(value, kind, options.output ?? "");
    const [pieces, of] = bytes instanceof Uint8Array ? [[bytes], bytes.length] : [bytes, undefined];
    await interruptible(signal =>
      writingFile(options.output ?? "-", signal, async writer => {
        using _ = showProgress(name, () => ({ bytes: writer.position, of }));
        for (const piece of pieces) await writer.write(piece);
      }),
    );
  };
  const structure = cacheKey === undefined ? structureNamed(store, name) : undefined;
  if (structure !== undefined) return await output(await structureValue(store, structure));
  const lease = await interruptible(signal => leaseOf(store, cacheKey?.name ?? parseTarget(store, name), signal));
  await lease.use(message => withDecoded(store, message, output));
});

/** Returns the cache key that `name` stands for, if any. @throws Failure if the options ask for a key that is missing */
function cacheKeyOf(store: Store, name: string, options: Options): CacheKey | undefined {
  if (!isAboutKeys(options)) return CacheKey.find(store, name);
  const key = new CacheKey(cacheOf(store), name, options.namespace);
  if (store.contains(key.name)) return key;
  throw key.missing();
}

const READABLE = ["counter", "channel"] as const;

/** Returns the structure that an argument means: by its ref, its label in `ls`, or its name. Objects take precedence. */
function structureNamed(store: Store, text: string): StructureName | undefined {
  if (isRefText(text)) return inspectorOf(store).objectInfo(ObjectRef.parse(text))?.structure;
  try {
    if (refsOf(store).lookUp(text) !== undefined) return undefined;
    const kind = READABLE.find(kind => structuresOf(store).has(StructureKind[kind], text));
    if (kind !== undefined) return { kind, name: text };
  } catch (error) {
    // A name that is too long for a structure may still be valid for an object. If not, the later read reports it.
    if (!(error instanceof BadNameError)) throw error;
  }
  const kind = (Object.keys(StructureKind) as StructureName["kind"][]).find(kind => text.startsWith(`${kind} `));
  if (kind === undefined) return undefined;
  // A direct lookup won't work: some kinds append their settings to the stored name, and the label omits them.
  const objects = inspectorOf(store).objects({ patterns: [prefixOfKind(StructureKind[kind])] });
  return objects.find(({ structure }) => structure?.name === text.slice(kind.length + 1))?.structure;
}

/** Returns a counter's value, or a channel's state. @throws Failure for any other structure */
async function structureValue(store: Store, { kind, name }: StructureName): Promise<unknown> {
  if (kind === "channel" || kind === "failures") {
    const { channelReport } = await import("../../channel/tools.ts");
    const report = channelReport(store, name);
    return { ...report, oldestMs: report.oldestMs ?? null };
  }
  const value = kind === "counter" ? counterValueOf(store, name) : undefined;
  // A terminal would show a BigInt as 5n.
  if (value !== undefined) return Number.isSafeInteger(Number(value)) ? Number(value) : value;
  const advice = kind === "lock" || kind === "semaphore" ? ": `plasmid holders` shows who owns it" : "";
  throw new Failure(`the ${kind} ${JSON.stringify(name)} has no value${advice}`);
}

/** Leases the object. If it is not sealed yet, for example while it is fetched from another node, waits for it. */
async function leaseOf(store: Store, target: Target, signal: AbortSignal): Promise<Lease<unknown>> {
  try {
    return store.lease(target);
  } catch (error) {
    if (!(error instanceof NotSealedError)) throw error;
    await store.wait([target], { signal });
    return store.lease(target);
  }
}

/** Formats a value as JSON, approximating types that JSON lacks. @throws Failure if it is cyclic or too large */
function nearestJson(value: unknown, options: JsonOptions): string {
  return asJson(() => printableLines(toJson(value, options)));
}

/** Returns the JSON that `write` produces. @throws Failure if `write` throws */
function asJson(write: () => string): string {
  try {
    return write();
  } catch (error) {
    throw jsonFailure(error);
  }
}

/** Converts a collection while it is written, so that neither its entries nor its JSON are in memory together. */
function* streamedJson(texts: Iterable<string>, end = "\n"): Generator<Uint8Array> {
  let batch = "";
  try {
    for (const text of texts) {
      batch += text;
      if (batch.length < BATCH_LENGTH) continue;
      yield Buffer.from(printableLines(batch));
      batch = "";
    }
  } catch (error) {
    throw jsonFailure(error);
  }
  yield Buffer.from(printableLines(batch + end));
}

function jsonFailure(error: unknown): Error {
  if (error instanceof DecodeError) return error;
  const closest = error instanceof JsonLossError ? ", or --json or --json-lines for its closest equivalent" : "";
  return new Failure(`${(error as Error).message}: use --encoded${closest}`);
}

type Output = Uint8Array | Generator<Uint8Array>;

/** Serializes a value for output. @throws Failure if the chosen format can't hold the value, or no format applies */
function bytesOf(value: unknown, option: Kind | undefined, file: string): Output | Promise<Output> {
  // For a .feather file, write Arrow's file format, because Feather readers do not accept the stream format.
  const isFeather = option === "arrow" && extensionOf(file) === ".feather";
  const kind: Kind | FileFormat | undefined = isFeather ? "arrowFile" : (option ?? formatOfFile(file, value));
  const isLossless = option === undefined;
  if (kind === "jsonLines" && (isCollection(value) || value instanceof Map || value instanceof Set))
    return streamedJson(collectionLines(value, isLossless), "");
  if (kind === "json" || kind === "jsonLines") {
    if (isCollection(value)) return streamedJson(collectionJson(value, { isLossless }));
    const text = nearestJson(value, { lines: kind === "jsonLines", isLossless });
    return Buffer.from(text === "" ? "" : `${text}\n`);
  }
  if (kind === "arrowFile" && isTable(value)) return toArrow(value, "file");
  const source = kind === "npy" ? (plainBytes(value) ?? value) : value;
  const isWanted = ({ name }: DataFormat) =>
    kind === undefined ? name !== "encoded" : name === kind || (kind === "raw" && name === "text");
  const form = DATA_FORMATS.find(form => isWanted(form) && form.fits(source));
  if (form?.name === "json" && isCollection(value)) return streamedJson(collectionJson(value));
  if (form?.name === "json") return Buffer.from(`${asJson(() => printable(writeJson(value)))}\n`);
  // Async, because the value may contain Blobs.
  if (form?.name === "encoded") return Promise.resolve(form.pieces!(value)).then(pieces => Buffer.concat(pieces));
  if (form !== undefined) return form.write(source);
  const forms = DATA_FORMATS.filter(form => form.fits(source));
  const options = ["json", ...forms.map(({ name }) => name).filter(name => name !== "json" && name !== "text")];
  const wanted = option === undefined ? `a ${extensionOf(file)} file` : `--${option}`;
  const what =
    kind === undefined ? "the value has no default file format" : `the value cannot be converted for ${wanted}`;
  throw new Failure(`${what}: use ${options.map(name => `--${name}`).join(" or ")}`);
}
