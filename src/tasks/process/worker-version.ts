import { readFileSync } from "node:fs";
import { join } from "node:path";
import { VersionError } from "../../base/errors.ts";
import { isInProcess } from "../../native/backend.ts";
import { UNDECLARED_PROTOCOL } from "../protocol/messages.ts";
import own from "../protocol.json" with { type: "json" };
import { ownProgram, type WorkerProgram } from "./child.ts";

/** What a host and its workers must agree on: the contents of protocol.json. */
interface Protocol {
  readonly version: number;
  /** The version of the store's memory layout. It must match because the workers open the host's store. */
  readonly layout: number;
}

/** The first release with tasks had no protocol.json. A package without that file is assumed to use these versions. */
const UNDECLARED: Protocol = { version: UNDECLARED_PROTOCOL, layout: 6 };

/**
 * Returns an error if the package copy that provides the worker script is incompatible with this one. Call it before
 * every spawn, because an install can replace the copy while the host is running.
 */
export function workerVersionError(program: WorkerProgram | undefined): VersionError | undefined {
  if (isInProcess()) return undefined;
  const { file, kind } = program ?? ownProgram();
  // The worker of a bundle checks the version itself.
  if (kind !== undefined) return undefined;
  const copy = join(file, "..", "..", "..", "..");
  const theirs = readProtocol(copy);
  if (theirs?.version === own.version && theirs.layout === own.layout) return undefined;
  const found = theirs === undefined ? "has an unreadable src/tasks/protocol.json" : `uses ${describe(theirs)}`;
  return new VersionError(
    `cannot start workers: the copy of plasmid-store in ${copy} ${found}, but their host uses ${describe(own)}`,
    {},
    "Install the host's release there, or restart the server or pool with the release that is installed there.",
  );
}

function readProtocol(copy: string): Protocol | undefined {
  try {
    const { version, layout } = JSON.parse(readFileSync(join(copy, "src", "tasks", "protocol.json"), "utf8"));
    return Number.isInteger(version) && Number.isInteger(layout) ? { version, layout } : undefined;
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof TypeError) return undefined;
    // Other I/O errors, such as EMFILE, say nothing about the version. Spawning the process will report them.
    return (error as NodeJS.ErrnoException).code === "ENOENT" ? UNDECLARED : own;
  }
}

function describe({ version, layout }: Protocol): string {
  return `task protocol ${version} and store layout ${layout}`;
}
