import { OWN_RELEASE } from "../../src/tasks/protocol/release.ts";
import type { DirectoryServer } from "../support/directory.ts";

/**
 * Runs `work`, and counts the rounds in which each of the nodes has renewed its heartbeat meanwhile. Unlike elapsed time,
 * the count stands still while one of them, the directory or this process does not run.
 */
export async function countRenewals<T>(
  server: DirectoryServer,
  { cluster, ids, renewalMs }: { cluster: string; ids: readonly string[]; renewalMs: number },
  work: () => Promise<T>,
): Promise<{ result: T; rounds: number }> {
  const ttlOf = async (id: string) => (await server.command("PTTL", `${prefixOf(cluster)}lease:${id}`)) as number;
  let ttls = await Promise.all(ids.map(ttlOf));
  if (ttls.some(ttl => ttl < 0)) throw new Error(`not all of these nodes have a heartbeat: ${ids}`);
  const start = performance.now();
  const working = work();
  const ended = Promise.allSettled([working]);
  const renewed = new Set<number>();
  let rounds = 0;
  while ((await Promise.race([ended, Bun.sleep(renewalMs / 4)])) === undefined) {
    const before = ttls;
    ttls = await Promise.all(ids.map(ttlOf));
    for (const [i, ttl] of ttls.entries()) if (ttl > before[i]!) renewed.add(i);
    // A node that misses another one renews early, which is not a round.
    if (renewed.size < ids.length || performance.now() - start < rounds * renewalMs) continue;
    renewed.clear();
    rounds++;
  }
  return { result: await working, rounds };
}

/** The start of a cluster's keys in the directory. */
export function prefixOf(cluster: string): string {
  return `plasmid:${cluster}:${OWN_RELEASE.sharing}:`;
}
