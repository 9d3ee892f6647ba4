/**
 * Tells workers apart from their host, and from the programs that their tasks start. Those inherit the worker's
 * environment, so the mark names the host, and counts only in its direct children.
 */

import { InvalidArgumentError } from "../../base/errors.ts";
import { mainFile } from "../../runtime/process/process.ts";
import { wyhash } from "../../runtime/values/hash.ts";

/** Its value is the host's pid, then the command line hashes of all hosts above this process. */
export const WORKER_VARIABLE = "PLASMID_TASK_WORKER";

/**
 * Ends `argv[0]` in the workers of a bundle. A worker whose host dies while it starts has a new parent, and without this
 * it would take itself for the application. Unlike the variable, it is not inherited.
 */
export const WORKER_SUFFIX = " (worker)";

const mark = process.env[WORKER_VARIABLE];
const [hostPid, ...hostCommands] = mark?.split(":") ?? [];
const ownCommand = wyhash([process.execPath, mainFile(), ...process.argv].join("\0")).toString(36);

/**
 * Whether this process is a pool's worker or an actor. Those import the modules that define tasks, so run the rest of
 * such a module under `if (!isWorker)`. Unlike `import.meta.main`, that also works under PM2 and in a bundle.
 */
export const isWorker: boolean =
  mark !== undefined && (hostPid === String(process.ppid) || process.argv0.endsWith(WORKER_SUFFIX));

/** The value of `WORKER_VARIABLE` for the children of this process. */
export const childMark: string = [process.pid, ...hostCommands, ownCommand].join(":");

/** @throws InvalidArgumentError in a process whose workers would start processes without end */
export function checkNotWorker(store: string): void {
  if (isWorker) {
    const what = "a worker imported a module that opens a pool";
    const advice =
      'open it only `if (!isWorker)`, with `isWorker` from "plasmid-store/tasks". With a bundler, open it on first use, because the tasks may be in the same output file';
    throw new InvalidArgumentError(what, { store }, advice);
  }
  if (hostCommands.includes(ownCommand)) {
    const what = "a worker of this program started the same program again, which would repeat without end";
    throw new InvalidArgumentError(what, { store }, "start it with other arguments, or after the pool is open");
  }
}
