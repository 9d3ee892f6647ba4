import { availableParallelism } from "node:os";
import { nearestExisting } from "../../base/system/nearest-existing.ts";
import { WorkerState } from "../protocol/worker-state.ts";
import { Child, type WorkerProgram } from "./child.ts";
import type { OutputListener } from "./output-relay.ts";
import { workerVersionError } from "./worker-version.ts";

/** A worker process that has not opened its store yet, and the memory that it shares with its host. */
export interface SpawnedWorker {
  readonly child: Child;
  readonly state: WorkerState;
}

/** `directory` is the store's directory. */
export function spawnWorker(directory: string, program?: WorkerProgram, onOutput?: OutputListener): SpawnedWorker {
  const state = new WorkerState(directory);
  try {
    return { child: new Child(program, { onOutput, directory, file: state.file }), state };
  } finally {
    state.close();
  }
}

/**
 * Spawns up to `count` workers before their host is created, so that they start up in parallel with it. Never throws:
 * the host spawns any missing workers itself, and reports the error if that fails.
 */
export function spawnAhead(count: number, directory: string): SpawnedWorker[] {
  const spawned: SpawnedWorker[] = [];
  if (count === 0 || workerVersionError(undefined) !== undefined) return spawned;
  try {
    // The first store creates the directory. A worker's file has no name, so any place on that file system will do.
    const existing = nearestExisting(directory);
    // Further workers would only wait for a core, and might use up the descriptors that the host needs.
    while (spawned.length < Math.min(count, availableParallelism())) spawned.push(spawnWorker(existing));
  } catch {
    // The directory is not writable, or a limit on processes or descriptors is reached.
  }
  return spawned;
}
