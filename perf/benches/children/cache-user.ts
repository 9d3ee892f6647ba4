/** A child process. For each key that the benchmark sends, it makes 100 concurrent `getOrSet` calls on the cache. */
import { Cache } from "../../../src/cache/index.ts";
import { requests, respond } from "../../run/child.ts";
import { nowNs } from "../../run/limits.ts";

/** One process's result for a key. Timestamps are from `nowNs`. */
export interface Computed {
  /** How many times this process computed the value. */
  runs: number;
  /** When the computation finished, or 0 if it did not run in this process. */
  ended: number;
  /** When the last caller received the value. */
  last: number;
}

const CALLERS = 100;
const COMPUTE_MS = 20;

if (import.meta.main) {
  const [name, directory] = process.argv.slice(2) as [string, string];
  using cache = Cache.open<number>(name, { directory });
  respond("ready");
  for await (const key of requests<string>()) {
    const seen: Computed = { runs: 0, ended: 0, last: 0 };
    const compute = async () => {
      seen.runs++;
      await Bun.sleep(COMPUTE_MS);
      seen.ended = nowNs();
      return seen.ended;
    };
    await Promise.all(Array.from({ length: CALLERS }, () => cache.getOrSet(key, compute)));
    seen.last = nowNs();
    respond(seen);
  }
}
