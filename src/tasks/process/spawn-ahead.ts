import { availableParallelism } from "node:os";
import { Child } from "./child.ts";
import { workerVersionError } from "./worker-version.ts";

/**
 * Spawns up to `count` workers before their host is created, so that they start up in parallel with it. Never throws:
 * the host spawns any missing workers itself, and reports the error if that fails.
 */
export function spawnAhead(count: number): Child[] {
  const spawned: Child[] = [];
  if (count === 0 || workerVersionError(undefined) !== undefined) return spawned;
  try {
    // Further workers would only wait for a core, and might use up the descriptors that the host needs.
    while (spawned.length < Math.min(count, availableParallelism())) spawned.push(new Child());
  } catch {
    // A limit on processes or descriptors is reached.
  }
  return spawned;
}
