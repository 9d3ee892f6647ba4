import { closeSync, existsSync, fstatSync, openSync, statSync } from "node:fs";
import { printable } from "../../base/text/printable.ts";
import type { OwnFormat } from "../../formats/file-formats.ts";
import { expansionProblem, MemoryLimit } from "../../server/memory/memory-limit.ts";
import { ByteReader, ByteWriter } from "../../snapshot/format/bytes.ts";
import { replaceFile } from "../../snapshot/format/replace-file.ts";
import { count, Failure } from "./command.ts";

export const MAX_EXPANSION_OPTION = [
  "--max-expansion <FACTOR>",
  "memory that decoding may take, as a multiple of the decompressed size (default: most of the available memory)",
  count("--max-expansion"),
] as const;

/** Fails the command before memory runs out, or at `maxExpansion` times the input's size, as reported to `count`. */
export function limitMemory(file: string, maxExpansion = Number.POSITIVE_INFINITY): MemoryLimit {
  const limit = new MemoryLimit(1, `plasmid: ${expansionProblem(printable(inputName(file)), maxExpansion)}\n`);
  limit.begin(maxExpansion);
  return limit;
}

/** Opens a file for reading; `-` is standard input. */
export async function readingFile<T>(file: string, work: (reader: ByteReader, fd: number) => Promise<T>): Promise<T> {
  const fd = file === "-" ? 0 : openSync(file, "r");
  try {
    if (fstatSync(fd).isDirectory()) throw new Failure(`${file} is a directory, not a file`);
    return await work(new ByteReader(fd), fd);
  } finally {
    if (fd !== 0) closeSync(fd);
  }
}

/** Whether a file is written in place instead of being replaced: `-` for standard output, a device or a pipe. */
export function isStream(file: string): boolean {
  return descriptorOf(file) !== undefined || statSync(file, { throwIfNoEntry: false })?.isFile() === false;
}

/** Opens a file for writing. Unless it is a stream, it is replaced once complete. A new one is private, like a store. */
export async function writingFile<T>(
  file: string,
  signal: AbortSignal,
  work: (writer: ByteWriter) => Promise<T>,
): Promise<T> {
  const stream = descriptorOf(file);
  if (stream !== undefined) return await writeAndFlush(stream, work);
  let hasBegun = false;
  const workOnce = (writer: ByteWriter) => {
    if (hasBegun) throw new Failure(`${file} cannot be written: another process removed the unfinished file`);
    hasBegun = true;
    return work(writer);
  };
  let fd: number | undefined;
  try {
    if (!isStream(file))
      return await replaceFile(file, workOnce, { signal, mode: existsSync(file) ? undefined : 0o600 });
    fd = openSync(file, "w");
    return await writeAndFlush(fd, workOnce);
  } catch (error) {
    throw hasBegun ? error : new Failure(`${file} cannot be written: ${(error as NodeJS.ErrnoException).code}`);
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}

/** Returns the descriptor for a path such as /dev/stdout, which must be written in place rather than replaced. */
function descriptorOf(file: string): number | undefined {
  if (file === "-" || file === "/dev/stdout") return 1;
  if (file === "/dev/stderr") return 2;
  const fd = /^\/dev\/fd\/(\d+)$/.exec(file)?.[1];
  return fd === undefined ? undefined : Number(fd);
}

async function writeAndFlush<T>(fd: number, work: (writer: ByteWriter) => Promise<T>): Promise<T> {
  const writer = new ByteWriter(fd);
  const result = await work(writer);
  await writer.flush();
  return result;
}

export function inputName(file: string): string {
  return file === "-" ? "the standard input" : file;
}

/** Returns the command-line flag of `plasmid put` and `get` for a format. */
export function optionOf(format: Exclude<OwnFormat, "save"> | "raw"): string {
  return format === "jsonLines" ? "--json-lines" : `--${format}`;
}

/** Returns an error hint that names the command that reads `format`. */
export function useCommandFor(format: OwnFormat): string {
  return format === "save" ? "use plasmid load" : `use plasmid put ${optionOf(format)}`;
}
