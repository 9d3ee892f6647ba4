/** Competes with other processes for a lock. */
import { Lock } from "../../../src/sync/index.ts";
import { openStore } from "../../run/bench.ts";
import { requests, respond } from "../../run/child.ts";
import { nowNs } from "../../run/limits.ts";

/**
 * A request to this process. With `hold`, it acquires the lock and keeps it. Otherwise it acquires and releases the
 * lock in a loop for `ms` milliseconds, starting when `nowNs()` reaches `from`.
 */
export type LockWork = { from: number; ms: number } | { hold: true };

if (import.meta.main) {
  const [name] = process.argv.slice(2) as [string];
  using store = openStore(name);
  respond("ready");
  for await (const work of requests<LockWork>()) {
    if ("hold" in work) {
      const lock = await Lock.acquire(store, "job");
      respond(lock.held);
      continue;
    }
    await Bun.sleep((work.from - nowNs()) / 1e6);
    let uses = 0;
    for (const end = work.from + work.ms * 1e6; nowNs() < end; uses++) (await Lock.acquire(store, "job")).release();
    respond(uses);
  }
}
