import { attempt } from "../base/attempt.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { decoderOf, decodeText, encodingOf } from "../base/text/text-file.ts";
import { DecodeError } from "../codec/wire/errors.ts";
import { SNIFF_BYTES } from "./chunks.ts";
import type { DataFormat } from "./data-formats.ts";
import { isJsonText, startsAsJsonLines } from "./parse-json.ts";

/** The formats that `plasmid put` and `plasmid load` read. */
export type OwnFormat = Exclude<DataFormat["name"], "raw"> | "jsonLines" | "csv" | "lines" | "save";

/** A file format, and how to import it into a store. */
interface FileFormat {
  /** A description that completes the phrase "it is ...". */
  readonly name: string;
  /** The format in which to import the file, after running `command` if there is one. Undefined if unknown. */
  readonly readAs?: OwnFormat;
  /** A shell command that converts or unpacks the file. Words in capitals are placeholders. */
  readonly command?: string;
}

const python = (code: string, args: string) => `python -c 'import sys, ${code}' ${args}`;

/** Builds a command that converts a table to Arrow. `read` is a Python expression; it can use `module` as `m`. */
function viaArrow(module: string, read: string, args = "FILE"): Omit<FileFormat, "name"> {
  const write = "w = a.ipc.new_file(sys.argv[-1], t.schema); w.write(t); w.close()";
  const code = `pyarrow as a, ${module} as m; t = a.table(${read}); ${write}`;
  return { readAs: "arrow", command: python(code, `${args} OUT.arrow`) };
}

/** Builds a command that extracts one array as .npy. `open` names a Python function; it can use `module` as `m`. */
function viaNpy(module: string, open: string): Omit<FileFormat, "name"> {
  const code = `numpy, ${module} as m; numpy.save(sys.argv[3], ${open}(sys.argv[1])[sys.argv[2]])`;
  return { readAs: "npy", command: python(code, "FILE KEY OUT.npy") };
}

const compressed = (program: string) => ({
  name: `compressed with ${program}`,
  command: `${program} -dc < FILE > OUT`,
});

const GZIP = compressed("gzip");
const UNZIP = "python -m zipfile -e FILE DIRECTORY";

/** Binary formats by signature, which is matched against a file's first bytes as Latin-1. The first match wins. */
const BINARY_FORMATS: readonly (readonly [signature: string | RegExp, format: FileFormat])[] = [
  ["\x93NUMPY", { name: "a .npy file", readAs: "npy" }],
  ["ARROW1", { name: "an Arrow file", readAs: "arrow" }],
  ["\xff\xff\xff\xff", { name: "an Arrow stream", readAs: "arrow" }],
  ["plasmid save ", { name: "a saved store", readAs: "save" }],
  // Checked early: safetensors starts with its header length, which can look like any short signature.
  [/^.{4}\0{4}\{\s*"/s, { name: "a safetensors file", ...viaNpy("safetensors.numpy", "m.load_file") }],
  [
    "PAR1",
    { name: "a Parquet file", ...viaArrow("pyarrow.parquet", "m.read_table(sys.argv[1]).unify_dictionaries()") },
  ],
  ["ORC", { name: "an ORC file", ...viaArrow("pyarrow.orc", "m.read_table(sys.argv[1])") }],
  ["FEA1", { name: "a Feather file of version 1", ...viaArrow("pyarrow.feather", "m.read_table(sys.argv[1])") }],
  ["Obj\x01", { name: "an Avro file", ...viaArrow("polars", "m.read_avro(sys.argv[1]).to_arrow()") }],
  [
    "SQLite format 3\0",
    {
      name: "an SQLite database",
      ...viaArrow(
        "sqlite3, pandas",
        'm.read_sql(sys.argv[2], sqlite3.connect(sys.argv[1]), dtype_backend="pyarrow")',
        'FILE "SELECT * FROM TABLE"',
      ),
    },
  ],
  ["\x89HDF", { name: "an HDF5 file", ...viaNpy("h5py", "m.File") }],
  // The name of a ZIP archive's first entry is at offset 30.
  [/^PK.{28}[^\0]{1,255}\.npy/s, { name: "a .npz archive of .npy files", readAs: "npy", command: UNZIP }],
  [/^PK.{28,}xl\/work/s, { name: "an Excel workbook", ...viaArrow("pandas", "m.read_excel(sys.argv[1])") }],
  ["PK\x03\x04", { name: "a ZIP archive", command: UNZIP }],
  [/^.{257}ustar/s, { name: "a tar archive", command: "tar -xf FILE" }],
  [/^\0?(?:[ -~\s]\0){4}/, { name: "probably UTF-16 without a byte-order mark: save it as UTF-8" }],
  ["\x1f\x8b", GZIP],
  ["\x28\xb5\x2f\xfd", compressed("zstd")],
  ["BZh", compressed("bzip2")],
  ["\xfd7zXZ\0", compressed("xz")],
  ["\x04\x22\x4d\x18", compressed("lz4")],
  [
    // biome-ignore lint/suspicious/noControlCharactersInRegex: the protocol number is a byte
    /^\x80[\x02-\x05]/,
    { name: "a Python pickle. If you trust it, load it in Python and store the value with the plasmid_store package" },
  ],
];

const JSON_LINES: FileFormat = {
  name: "JSON Lines, with a value on each line, not one JSON value",
  readAs: "jsonLines",
};

/**
 * Identifies the format of a file that could not be read, and explains how to import it. Returns undefined if no other
 * format is recognized.
 *
 * @param bytes the file, or its start if `given` is a binary format
 * @param given the format that it was read as
 * @param howToRead returns the instruction to read a file as that format, such as "use --npy"
 */
export function explainFormat(
  bytes: Uint8Array,
  given: OwnFormat | undefined,
  howToRead: (format: OwnFormat) => string,
): string | undefined {
  const format = formatOf(bytes, given);
  return format && adviceFor(format, given, howToRead);
}

/** How a command or request reads other input. */
export interface RecordAdvice {
  /** The field that holds each record's key, if any. */
  readonly key: string | undefined;
  /** Returns the instruction to read a format as a value. */
  howToRead(format: OwnFormat): string;
  /** Returns the instruction to run a command that converts FILE to OUT.arrow, and to read the records from that. */
  howToConvert(command: string): string;
}

/** Like `explainFormat`, for the start of a file from which a collection was to be built. */
export function explainRecords(head: Uint8Array, wasCompressed: boolean, advice: RecordAdvice): string | undefined {
  const found = formatOf(head, "jsonLines");
  const format = found === undefined || found === JSON_LINES ? csvWithColumn(head, advice.key) : found;
  if (format === undefined || format.readAs === "json") return undefined;
  const { readAs, command } = format;
  const name = wasCompressed ? `${format.name}, ${GZIP.name}` : format.name;
  if (wasCompressed && command !== undefined) return `it is ${name}. Unpack it first: ${GZIP.command}`;
  if (readAs === "arrow" && command !== undefined) return `it is ${name}. ${advice.howToConvert(command)}`;
  return adviceFor(format, "jsonLines", advice.howToRead);
}

/** Whether a file starts as an Arrow file or stream does. */
export function isArrow(head: Uint8Array): boolean {
  const format = binaryFormatOf(head.subarray(0, 8));
  return format?.readAs === "arrow" && format.command === undefined;
}

function adviceFor(
  format: FileFormat,
  given: OwnFormat | undefined,
  howToRead: (format: OwnFormat) => string,
): string | undefined {
  const { name, readAs, command } = format;
  if (readAs === undefined)
    return command === undefined ? `it is ${name}` : `it is ${name}. Unpack it first: ${command}`;
  if (command !== undefined) return `it is ${name}. Convert it, then ${howToRead(readAs)}: ${command}`;
  return readAs === given ? undefined : `it is ${name}: ${howToRead(readAs)}`;
}

/** Whether a reader's error says what is wrong, and so the file must not be called invalid: it may only be unsupported. */
export function mayBeValid(error: unknown, explanation: string | undefined): boolean {
  return explanation === undefined && error instanceof InvalidArgumentError;
}

/** Returns why a file was rejected. `explanation` is appended to a syntax or decode error, and replaces others. */
export function reasonOf(error: unknown, explanation: string | undefined): string {
  const { message } = error as Error;
  if (explanation === undefined) return message;
  return error instanceof SyntaxError || error instanceof DecodeError ? `${message}; ${explanation}` : explanation;
}

function formatOf(bytes: Uint8Array, given: OwnFormat | undefined): FileFormat | undefined {
  const text = startOfText(bytes);
  // Test for text before binary signatures, because a CSV file that starts with "ORCID" would match ORC.
  // biome-ignore lint/suspicious/noControlCharactersInRegex: text has none of these
  const isText = /\S/.test(text) && !/[\0-\x08\x0e-\x19]/.test(text);
  return isText ? textFormatOf(bytes, text, given) : binaryFormatOf(bytes.subarray(0, SNIFF_BYTES));
}

export function startOfText(bytes: Uint8Array, encoding?: string): string {
  // Streaming mode, so that a truncated last character is not treated as invalid.
  return decoderOf(encodingOf(bytes, encoding)).decode(bytes.subarray(0, SNIFF_BYTES), { stream: true });
}

function binaryFormatOf(head: Uint8Array): FileFormat | undefined {
  const start = Buffer.from(head).toString("latin1");
  return BINARY_FORMATS.find(([signature]) =>
    typeof signature === "string" ? start.startsWith(signature) : signature.test(start),
  )?.[1];
}

function textFormatOf(bytes: Uint8Array, head: string, given: OwnFormat | undefined): FileFormat | undefined {
  // If the file was already read as text, only its encoding can be at fault, so suggest no other format.
  if (given === "text") return undefined;
  const isJsonGiven = given === "json" || given === "jsonLines";
  const text = isJsonGiven ? (attempt(() => decodeText(bytes)) ?? "") : head;
  if (given === "jsonLines" && isJsonText(text)) return { name: "one JSON value, not JSON Lines", readAs: "json" };
  if (startsAsJsonLines(text)) return JSON_LINES;
  // JSON after a comment or a title has enough commas to pass for CSV.
  if (isJsonGiven && /^[ \t]*[[{]/m.test(head)) return undefined;
  if (/^\s*[[{]/.test(head)) return { name: "JSON", readAs: "json" };
  const isOtherText = !isJsonGiven && !head.includes("\ufffd");
  return csvFormat(delimiterOf(head)) ?? (isOtherText ? { name: "text", readAs: "text" } : undefined);
}

/** CSV delimiters; the earlier one wins a tie. The comma is last because it also appears in numbers such as 1,5. */
export const DELIMITERS: Record<string, string> = {
  "\t": "tab-separated CSV (TSV)",
  ";": "CSV with semicolons",
  "|": "CSV with bars",
  ",": "CSV",
};

/** Detects CSV: one delimiter must split at least half of the lines (and at least two) into equally many fields. */
export function delimiterOf(text: string): string | undefined {
  const lines = text.replace(/"[^"]*"/g, "_").match(/[^\r\n]+/g) ?? [];
  const candidates = Object.keys(DELIMITERS).flatMap(delimiter => {
    const byFields = Map.groupBy(lines, line => line.split(delimiter).length);
    byFields.delete(1);
    return [...byFields.values()].map(rows => ({ delimiter, rows: rows.length }));
  });
  const [best] = candidates.sort((a, b) => b.rows - a.rows);
  return best !== undefined && best.rows >= Math.max(2, lines.length / 2) ? best.delimiter : undefined;
}

/** Detects CSV by a header that names `column`. This also works for one column, or for rows that start like JSON. */
function csvWithColumn(head: Uint8Array, column: string | undefined): FileFormat | undefined {
  const header = /^(?!\s*[[{])[^\r\n\0]+/.exec(startOfText(head))?.[0];
  const hasColumn = (delimiter: string) =>
    header?.split(delimiter).some(name => name.replace(/^ *"?|"$/g, "") === column);
  return csvFormat(Object.keys(DELIMITERS).findLast(hasColumn));
}

function csvFormat(delimiter: string | undefined): FileFormat | undefined {
  return delimiter === undefined ? undefined : { name: `probably ${DELIMITERS[delimiter]}`, readAs: "csv" };
}
