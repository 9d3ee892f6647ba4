import { closeSync, fchmodSync, fstatSync, openSync, realpathSync, renameSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import type { OwnFormat } from "../../forms/file-formats.ts";
import { ByteReader, ByteWriter } from "../../transfer/bytes.ts";
import { Failure } from "./command.ts";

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

/**
 * Opens a file for writing; `-` is standard output. The file is renamed into place once complete, preserving the mode
 * of an existing file and symlinks to it. Devices and pipes are written directly.
 */
export async function writingFile<T>(
  file: string,
  signal: AbortSignal,
  work: (writer: ByteWriter) => Promise<T>,
): Promise<T> {
  const stream = descriptorOf(file);
  if (stream !== undefined) return await writeAndFlush(stream, work);
  const existing = statSync(file, { throwIfNoEntry: false });
  if (existing !== undefined && !existing.isFile()) {
    const fd = create(file, file, "w");
    try {
      return await writeAndFlush(fd, work);
    } finally {
      closeSync(fd);
    }
  }
  const target = existing === undefined ? file : realpathSync(file);
  const partial = join(dirname(target), `.${crypto.randomUUID()}.partial`);
  const fd = create(partial, file, "wx", existing?.mode);
  const remove = () => rmSync(partial, { force: true });
  // Clean up synchronously: the process exits right after the signal is handled.
  signal.addEventListener("abort", remove);
  try {
    const result = await writeAndFlush(fd, work);
    signal.throwIfAborted();
    if (existing !== undefined) fchmodSync(fd, existing.mode);
    renameSync(partial, target);
    return result;
  } catch (error) {
    remove();
    throw error;
  } finally {
    signal.removeEventListener("abort", remove);
    closeSync(fd);
  }
}

/** Returns the descriptor for a path such as /dev/stdout, which must be written in place rather than replaced. */
function descriptorOf(file: string): number | undefined {
  if (file === "-" || file === "/dev/stdout") return 1;
  if (file === "/dev/stderr") return 2;
  const fd = /^\/dev\/fd\/(\d+)$/.exec(file)?.[1];
  return fd === undefined ? undefined : Number(fd);
}

function create(path: string, file: string, flags: string, mode?: number): number {
  try {
    return openSync(path, flags, mode);
  } catch (error) {
    throw new Failure(`${file} cannot be written: ${(error as NodeJS.ErrnoException).code}`);
  }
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

/** Returns the command-line flag that makes `plasmid put` read `format`. */
export function optionOf(format: Exclude<OwnFormat, "save">): string {
  return format === "jsonLines" ? "--json-lines" : `--${format}`;
}

/** Returns an error hint that names the command that reads `format`. */
export function useCommandFor(format: OwnFormat): string {
  return format === "save" ? "use plasmid load" : `use plasmid put ${optionOf(format)}`;
}
