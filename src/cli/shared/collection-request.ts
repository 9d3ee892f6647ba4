/** The options with which `plasmid put` builds a collection. */
import { basename } from "node:path";
import { shellWord } from "../../base/text/printable.ts";
import { encodingNamed } from "../../base/text/text-file.ts";
import type { OwnFormat } from "../../formats/file-formats.ts";
import { type CollectionRequest, pathOf, requestProblem } from "../../formats/read-collection.ts";
import { UsageError } from "./command.ts";
import { inputName, optionOf, useCommandFor } from "./files.ts";

export interface CollectionFlags {
  key?: string[];
  as?: CollectionRequest["as"];
  path?: string[];
  columns?: string[];
  header?: boolean;
  delimiter?: string;
  encoding?: string;
  quotes?: boolean;
  null?: string[];
  ragged?: true;
  skipLine?: string[];
  allowDuplicates?: true;
  sorted?: true;
  merge?: true;
  replace?: true;
}

const CSV_FLAGS = ["columns", "header", "delimiter", "encoding", "quotes", "null", "ragged", "skipLine"] as const;
/** The flags that a suggested command repeats, by their names in Commander. */
const REPEATED = [
  "key",
  "as",
  "allowDuplicates",
  "sorted",
  "merge",
  "store",
  "directory",
  "create",
  "replace",
  "pin",
  "pinName",
];

/** Returns undefined if the flags ask for no collection, CSV or lines. @throws UsageError if they don't go together */
export function collectionRequestOf(
  name: string,
  file: string,
  kind: Exclude<OwnFormat, "save"> | undefined,
  flags: CollectionFlags,
): CollectionRequest | undefined {
  const { key: keys = [], path = [], sorted = false, columns, header, delimiter, encoding, quotes, ragged } = flags;
  const key = keys.at(-1);
  const isArray = key === undefined && flags.as === undefined;
  const isNamedCsv = kind === undefined && /\.[ct]sv(?:\.gz)?$/i.test(file);
  const hasCsvExtension = !isArray && isNamedCsv;
  const csvFlag = CSV_FLAGS.find(name => flags[name] !== undefined && !(name === "encoding" && kind === "lines"));
  if (csvFlag !== undefined && kind !== "csv" && !hasCsvExtension) {
    const needed = `--${flags[csvFlag] === false ? "no-" : ""}${kebab(csvFlag)} needs --csv${csvFlag === "encoding" ? " or --lines" : ""}`;
    if (kind !== undefined) throw new UsageError(`${needed} instead of ${optionOf(kind)}`);
    throw new UsageError(isNamedCsv ? `${needed} for an array, or --key FIELD or --as KIND for a collection` : needed);
  }
  if (isArray) {
    const stray = (["sorted", "path", "merge"] as const).find(name => flags[name] !== undefined);
    if (stray !== undefined) throw new UsageError(`--${stray} needs --key FIELD or --as KIND`);
    if (flags.allowDuplicates) throw new UsageError("--allow-duplicates needs --key FIELD or --as map");
    if (kind !== "csv" && kind !== "lines") return undefined;
  }
  if (kind === "text" || kind === "npy" || kind === "encoded")
    throw new UsageError(`--key and --as read records, so they cannot be combined with ${optionOf(kind)}`);
  if (keys.length > 1)
    throw new UsageError(`--key names one field: for a nested one, use --key ${shellWord(keys.join("."))}`);
  const request: CollectionRequest = {
    as: flags.as ?? (isArray ? "list" : "map"),
    isArray,
    hasCsvExtension,
    isTsv: /\.tsv(?:\.gz)?$/i.test(file),
    columns,
    header,
    delimiter,
    encoding: encoding && encodingNamed(encoding),
    quotes,
    nulls: flags.null,
    ragged,
    skippedLines: flags.skipLine,
    allowsDuplicates: flags.allowDuplicates,
    key,
    path: pathOf(path),
    hasPath: path.length > 0,
    sorted,
    format: kind ?? (/\.(?:jsonl|ndjson|jsonlines)(?:\.gz)?$/i.test(file) ? "jsonLines" : undefined),
    source: inputName(file),
    option: (name, value) => (value === undefined ? `--${name}` : `--${name} ${shellWord(value)}`),
    howToRead: format =>
      format === "jsonLines" || format === "csv"
        ? `add ${optionOf(format)}`
        : `${useCommandFor(format)}, without --key or --as`,
    howToConvert(command) {
      const [input, output] = file === "-" ? ["FILE", "OUT.arrow"] : [file, `${basename(file)}.arrow`].map(quotedFile);
      const convert = command.replace(/ FILE\b(.*) OUT\.\w+$/, (_, between) => ` ${input}${between} ${output}`);
      const put = ["plasmid put", shellWord(name), output, ...repeatedFlags({ ...flags, key })].join(" ");
      return `${file === "-" ? "Save it as FILE, convert" : "Convert"} it and put the result: ${convert} && ${put}`;
    },
  };
  const problem = requestProblem(request, flags);
  if (problem !== undefined) throw new UsageError(problem);
  return request;
}

function repeatedFlags(flags: Record<string, unknown>): string[] {
  return REPEATED.filter(name => flags[name] !== undefined).map(name => {
    const flag = `--${kebab(name)}`;
    if (flags[name] === false) return `--no-${flag.slice(2)}`;
    return flags[name] === true ? flag : `${flag} ${shellWord(String(flags[name]))}`;
  });
}

function kebab(name: string): string {
  return name.replace(/[A-Z]/, letter => `-${letter.toLowerCase()}`);
}

function quotedFile(file: string): string {
  return shellWord(file.startsWith("-") ? `./${file}` : file);
}
