import { lstatSync, readlinkSync, type Stats } from "node:fs";
import { isAbsolute, join } from "node:path";
import { attempt } from "../../base/attempt.ts";

const WRITABLE_BY_OTHERS = 0o022;
const STICKY = 0o1000;
/** Maximum symbolic links to follow, as in Linux. Guards against cycles. */
const MAX_LINKS = 40;

/**
 * Describes how a user other than this one or root could control a file's contents, or returns undefined. Checks every
 * directory and symbolic link in the path, because replacing any of them replaces the file. The file may be missing.
 */
export function exposureOf(file: string): string | undefined {
  // After an error, opening the file fails too, with a better message.
  return attempt(() => findExposure(file));
}

function findExposure(file: string): string | undefined {
  const steps = (isAbsolute(file) ? file : `${process.cwd()}/${file}`).split("/");
  let [directory, links] = ["/", 0];
  while (steps.length > 0 && links <= MAX_LINKS) {
    const path = join(directory, steps.shift()!);
    const stats = lstatSync(path, { throwIfNoEntry: false });
    // A sticky directory protects only the entries that exist.
    if (stats === undefined) return isWritable(lstatSync(directory)) ? writableText(directory) : undefined;
    if (stats.uid !== process.geteuid!() && stats.uid !== 0)
      return `${path} belongs to another user (uid ${stats.uid}): change its owner, or choose another path`;
    if (stats.isSymbolicLink()) {
      const target = readlinkSync(path);
      steps.unshift(...target.split("/"));
      if (isAbsolute(target)) directory = "/";
      links++;
    } else if (isWritable(stats) && !(stats.isDirectory() && stats.mode & STICKY)) return writableText(path);
    else directory = path;
  }
  return undefined;
}

function isWritable({ mode }: Stats): boolean {
  return (mode & WRITABLE_BY_OTHERS) !== 0;
}

function writableText(path: string): string {
  return `other users can write ${path}: run chmod go-w on it, or choose another path`;
}
