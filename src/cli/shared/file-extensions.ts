/** The output formats that `plasmid get -o FILE` can infer from the extension of FILE. */
import { extname } from "node:path";
import { attempt } from "../../base/attempt.ts";
import { parseJson, parseJsonLines } from "../../formats/parse-json.ts";
import { isJson } from "../../formats/write-json.ts";
import { Failure } from "./command.ts";

export type FileFormat = "json" | "jsonLines" | "npy" | "arrow" | "arrowFile";

interface Extension {
  /** The format to convert values to. Absent if no conversion exists. */
  readonly format?: FileFormat;
  readonly isText?: true;
  /** Matches the first bytes, decoded as Latin-1, of a valid file with this extension. */
  readonly start?: RegExp;
}

const JSON_START = /^(?:\xff\xfe|\xfe\xff|(?:\xef\xbb\xbf)?\s*(?:[[{"\d-]|true|false|null|$))/;
const ARROW_START = /^(?:ARROW1|FEA1|\xff{4})/;

const GROUPS: Record<string, Extension> = {
  ".json": { format: "json", isText: true, start: JSON_START },
  ".jsonl .ndjson": { format: "jsonLines", isText: true, start: JSON_START },
  ".npy": { format: "npy", start: /^\x93NUMPY/ },
  ".arrow .feather .ipc": { format: "arrowFile", start: ARROW_START },
  ".arrows": { format: "arrow", start: ARROW_START },
  ".txt .csv .tsv .toml .xml": { isText: true },
  ".parquet .pq": { start: /^PAR[1E]/ },
  ".npz .zip .xlsx": { start: /^PK/ },
  ".safetensors .pt .pth .pkl .pickle .h5 .hdf5 .mat .orc .avro .gz .bz2 .xz .zst .png .jpg .jpeg": {},
};
const EXTENSIONS = new Map(
  Object.entries(GROUPS).flatMap(([names, extension]) => names.split(" ").map(name => [name, extension] as const)),
);

export function extensionOf(file: string): string {
  return extname(file).toLowerCase();
}

/**
 * Returns the format that the file's extension implies, or undefined to use the value's default format. Bytes and
 * strings that are already valid contents for that extension are not converted.
 *
 * @throws Failure if the value cannot be written in the format that the extension implies
 */
export function formatOfFile(file: string, value: unknown): FileFormat | undefined {
  const name = extensionOf(file);
  const extension = EXTENSIONS.get(name);
  if (extension === undefined) return undefined;
  const { format, isText } = extension;
  const bytes = plainBytes(value);
  if (bytes !== undefined) return formatOfBytes(bytes, name, extension);
  if (typeof value === "string" && isText && isFileText(value, format)) return undefined;
  if (format !== undefined) return format;
  if (name === ".txt" && isJson(value)) return undefined;
  throw new Failure(
    `the value cannot be written as a ${name} file: use .json, .jsonl, .npy or .arrow, or choose the format with an option such as --raw`,
  );
}

/** Returns the bytes of an ArrayBuffer, Uint8Array or DataView, which may be file contents; otherwise undefined. */
export function plainBytes(value: unknown): Buffer | undefined {
  if (value instanceof ArrayBuffer) return Buffer.from(value);
  const isBytes = value instanceof Uint8Array || value instanceof DataView;
  return isBytes ? Buffer.from(value.buffer, value.byteOffset, value.byteLength) : undefined;
}

/** Returns undefined if the bytes should be written unchanged, or else the format for writing them as numbers. @throws Failure */
function formatOfBytes(bytes: Buffer, name: string, { format, isText, start }: Extension): FileFormat | undefined {
  const head = bytes.toString("latin1", 0, 1024);
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they distinguish binary data from text
  const isBinary = /[\x00-\x08\x0e-\x19]/.test(head) && !/^(?:\xff\xfe|\xfe\xff|\x00\x00\xfe\xff)/.test(head);
  if (!(isText && isBinary) && (start?.test(head) ?? true)) return undefined;
  if (format === "npy" || (format !== undefined && isText && isBinary)) return format;
  throw new Failure(
    `the bytes do not look like a ${name} file, and are not converted: add --raw to write them unchanged`,
  );
}

function isFileText(text: string, format: FileFormat | undefined): boolean {
  if (format === undefined) return true;
  return attempt(() => (format === "json" ? parseJson : parseJsonLines)(Buffer.from(text))) !== undefined;
}
