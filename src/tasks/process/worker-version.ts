import { readFileSync } from "node:fs";
import { join } from "node:path";
import { attempt } from "../../base/attempt.ts";
import type { VersionError } from "../../base/errors.ts";
import { isInProcess } from "../../native/backend.ts";
import { canShareWith, OWN_RELEASE } from "../protocol/release.ts";
import { foreignWorkerError, ownProgram, type WorkerProgram } from "./child.ts";

/**
 * Returns an error if the package copy that provides the worker script has another sharing number. Call it before
 * every spawn, because an install can replace the copy while the host is running.
 */
export function workerVersionError(program: WorkerProgram | undefined): VersionError | undefined {
  if (isInProcess()) return undefined;
  const { file, kind } = program ?? ownProgram();
  // A bundle has no file to read, so `Child` asks its process.
  if (kind !== undefined) return undefined;
  const copy = join(file, "..", "..", "..", "..");
  const sharing = readSharing(copy);
  if (canShareWith({ sharing })) return undefined;
  const release = attempt<string>(() => JSON.parse(readFileSync(join(copy, "package.json"), "utf8")).version);
  return foreignWorkerError(copy, { sharing, release });
}

function readSharing(copy: string): number | undefined {
  try {
    return JSON.parse(readFileSync(join(copy, "src", "tasks", "protocol.json"), "utf8")).sharing;
  } catch (error) {
    // Other I/O errors, such as EMFILE, say nothing about the release. Spawning the process will report them.
    const { code = "ENOENT" } = error as NodeJS.ErrnoException;
    return code === "ENOENT" ? undefined : OWN_RELEASE.sharing;
  }
}
