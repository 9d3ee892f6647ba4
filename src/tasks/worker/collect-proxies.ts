import { backoffDelay } from "../../base/backoff.ts";
import { startInterval } from "../../base/clock.ts";
import { proxyCounts } from "../client/actor-proxy.ts";
import { PROXY_POLL_MS } from "../timeouts.ts";

/** The number of polls between two forced garbage collections, which grows from `initial` to `max`. */
const COLLECTION_BACKOFF = { initial: 2, max: 60 };

/**
 * Forces occasional garbage collections while this process holds actor proxies but creates no new ones. An idle process
 * never collects on its own, so dropped proxies would keep their actors alive.
 */
export function collectProxies(): void {
  let lastCreated = 0;
  let collections = 0;
  let pollsLeft = 1;
  const poll = () => {
    const { created, live } = proxyCounts;
    if (created !== lastCreated) {
      lastCreated = created;
      collections = 0;
      pollsLeft = 1;
    } else if (live > 0 && --pollsLeft === 0) {
      // Back off, because proxies that survive a collection are probably in use.
      pollsLeft = backoffDelay(COLLECTION_BACKOFF, collections++);
      Bun.gc(true);
    }
  };
  startInterval(poll, PROXY_POLL_MS).unref();
}
