import { readFileSync } from "node:fs";
import { isPlainObject } from "../../base/arguments.ts";
import { printable } from "../../base/text/printable.ts";
import { warn } from "../../base/warnings.ts";
import { grouped, treeLines } from "../../codec/inspect/print-tree.ts";
import { type MessageTree, readTree } from "../../codec/inspect/tree.ts";
import { DecodeError } from "../../codec/wire/errors.ts";
import { formatOf } from "../../codec/wire/header.ts";
import { elementStep, entryStep, memberStep } from "../../codec/wire/path.ts";
import { SharedMap } from "../../collections/index.ts";
import { describeCollection, isCollection } from "../../formats/collections.ts";
import { explainFormat, reasonOf } from "../../formats/file-formats.ts";
import { ByteReader } from "../../snapshot/format/bytes.ts";
import { command, count, Failure } from "../shared/command.ts";
import { decodeObject, mentionsModule } from "../shared/decode.ts";
import { limitMemory, MAX_EXPANSION_OPTION, useCommandFor } from "../shared/files.ts";
import { jsonText, print } from "../shared/output.ts";
import { readableLine } from "../shared/readable.ts";

interface Options {
  maxExpansion?: number;
  depth: number;
  items: number;
  lines: number;
  json?: true;
}

export const inspect = command("inspect", {
  usage: "FILE",
  summary: "print an encoded value as a tree",
  about:
    "Prints the parts of an encoded value and their sizes in bytes. Never runs code from the value, and does " +
    "not need its classes. FILE contains the output of encode(); - reads standard input. The first entries of " +
    "each SharedMap, SharedSet and SharedList follow the tree. Exits with 1 if the file cannot be read or is not a " +
    "valid message.",
  examples: ["plasmid inspect value.plasmid --depth 2", "plasmid get config --encoded | plasmid inspect -"],
})
  .argument("<file>")
  .option("--depth <N>", "number of levels to print", count("--depth"), 5)
  .option("--items <N>", "number of parts to print per level", count("--items"), 10)
  .option("--lines <N>", "total number of lines to print", count("--lines"), 500)
  .option("--json", "print the tree as one JSON value, ignoring --lines")
  .option(...MAX_EXPANSION_OPTION)
  .action(async (file: string, options: Options) => {
    print((await treeOf(file, options)).join("\n"));
  });

async function treeOf(file: string, { depth, items, lines, json, maxExpansion }: Options): Promise<string[]> {
  let message: Uint8Array = new Uint8Array(0);
  try {
    message = file === "-" ? await new ByteReader(0).take(Infinity) : readFileSync(file);
    limitMemory(file, maxExpansion).count(message.length);
    const tree = readTree(message, { depth, items });
    const collections = await collectionsOf(message, depth, items);
    const format = formatOf(message);
    if (json)
      return [jsonText({ bytes: message.length, format, ...tree, ...(collections.length > 0 && { collections }) })];
    const size = `${message.length.toLocaleString("en-US")} bytes`;
    const printed = [`${printable(file)}: ${size}${format === 1 ? "" : `, format ${format}`}`];
    for (const line of linesOf(tree, collections)) {
      if (printed.length < lines) printed.push(printable(line));
      else {
        printed.push(`… and more: --lines ${lines * 10}, or fewer --items`);
        break;
      }
    }
    return printed;
  } catch (error) {
    if (error instanceof DecodeError) {
      const reason = reasonOf(error, explainFormat(message, "encoded", useCommandFor));
      throw new Failure(`${file}: not a valid message: ${reason}`);
    }
    if ((error as NodeJS.ErrnoException).code === undefined) throw error;
    throw new Failure(`${file}: ${(error as Error).message}`);
  }
}

/** Decodes the message only if it has collections. @throws DecodeError if one of their first entries is damaged */
async function collectionsOf(inband: Uint8Array, depth: number, items: number): Promise<CollectionSummary[]> {
  if (!mentionsModule(inband, "collections")) return [];
  let value: unknown;
  try {
    value = await decodeObject({ inband, buffers: [], references: [] });
  } catch (error) {
    // The tree is still of use, for example if the message contains code or has its buffers elsewhere.
    if (!(error instanceof DecodeError)) throw error;
    warn("PLASMID_ENTRIES_NOT_SHOWN", `The entries of collections cannot be shown: ${error.message}`);
  }
  return summarizeCollections(value, depth, items);
}

/** The entries of a collection, which the message's tree has only as bytes. */
interface CollectionSummary {
  readonly path: string;
  readonly type: string;
  readonly size: number;
  /** The first entries, each as a line of text. */
  readonly first: readonly string[];
}

/**
 * Describes the collections in a value, down to `depth` levels and among the first `items` parts of each container.
 *
 * @throws DecodeError
 */
function summarizeCollections(root: unknown, depth: number, items: number): CollectionSummary[] {
  const summaries: CollectionSummary[] = [];
  const found = new Map([[root, { path: "$", level: 0 }]]);
  for (const [value, { path, level }] of found) {
    if (isCollection(value)) {
      const lines =
        value instanceof SharedMap
          ? value.entries().map(entry => entry.map(readableLine).join(" => "))
          : Iterator.from(value).map(readableLine);
      summaries.push({ path, ...describeCollection(value), first: lines.take(items).toArray() });
    } else if (level < depth) {
      for (const [step, child] of childrenOf(value).take(items))
        found.getOrInsert(child, { path: path + step, level: level + 1 });
    }
  }
  return summaries;
}

function* childrenOf(value: unknown): Generator<[step: string, child: unknown]> {
  if (Array.isArray(value)) yield* value.values().map((child, i) => [elementStep(i, undefined), child]);
  else if (value instanceof Map) yield* value.entries().map(([key, child], i) => [entryStep(2 * i + 1, key), child]);
  else if (isPlainObject(value)) for (const key of Object.keys(value)) yield [memberStep(1, key), value[key]];
}

function* linesOf(tree: MessageTree, collections: readonly CollectionSummary[]): Generator<string> {
  yield* treeLines(tree);
  for (const { path, type, size, first } of collections) {
    yield `${path} ${type}, ${grouped(size)} ${size === 1 ? "entry" : "entries"}`;
    for (const line of first) yield `  ${line}`;
    if (size > first.length) yield `  … ${grouped(size - first.length)} more`;
  }
}
