import { closeSync, fchmodSync, fstatSync, openSync, realpathSync, renameSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import type { OwnFormat } from "../../forms/file-formats.ts";
import { ByteReader, ByteWriter } from "../../transfer/bytes.ts";
import { Failure } from "./errors.ts";

/** Opens a file for reading; `-` is the standard input. */
export async function readingFile<T>(file: string, work: (reader: ByteReader, fd: number) => Promise<T>): Promise<T> {
  const fd = file === "-" ? 0 : openSync(file, "r");
  try {
    if (fstatSync(fd).isDirectory()) throw new Failure(`${file} is a folder: name a file`);
    return await work(new ByteReader(fd), fd);
  } finally {
    if (fd !== 0) closeSync(fd);
  }
}

/**
 * Opens a file for writing; `-` is the standard output. The file appears when it is complete. It replaces an older one, and keeps its mode and
 * the links to it. A device or pipe is written in place.
 */
export async function writingFile<T>(
  file: string,
  signal: AbortSignal,
  work: (writer: ByteWriter) => Promise<T>,
): Promise<T> {
  const stream = streamOf(file);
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
  const partial = join(dirname(target), `.${process.pid}.${Date.now()}.partial`);
  const fd = create(partial, file, "wx", existing?.mode);
  const remove = () => rmSync(partial, { force: true });
  // The process ends as soon as the signal is handled.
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

/** The open file that a path names, such as /dev/stdout. It may have the output of other programs, so it is not replaced. */
function streamOf(file: string): number | undefined {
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

/** The option of `plasmid put` for a format. */
export function optionOf(format: Exclude<OwnFormat, "save">): string {
  return format === "jsonLines" ? "--json-lines" : `--${format}`;
}

/** Names the command that reads a format, for the errors of other commands. */
export function useCommandFor(format: OwnFormat): string {
  return format === "save" ? "use plasmid load" : `use plasmid put ${optionOf(format)}`;
}
