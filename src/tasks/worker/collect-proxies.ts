import { backoffDelay } from "../../base/backoff.ts";
import { startInterval } from "../../base/clock.ts";
import { proxyCounts } from "../client/actor.ts";
import { PROXY_POLL_MS } from "../timeouts.ts";

/** The number of polls between two collections. */
const COLLECTION_BACKOFF = { initial: 2, max: 60 };

/**
 * Forces occasional garbage collections while this process holds actor proxies but creates no new ones. An idle process
 * never collects on its own, so dropped proxies would keep their actors alive.
 */
export function collectProxies(): void {
  let known = 0;
  let collections = 0;
  let left = 1;
  const look = () => {
    const { made, living } = proxyCounts;
    if (made !== known) {
      known = made;
      collections = 0;
      left = 1;
    } else if (living > 0 && --left === 0) {
      // Back off, because proxies that survive a collection are probably in use.
      left = backoffDelay(COLLECTION_BACKOFF, collections++);
      Bun.gc(true);
    }
  };
  startInterval(look, PROXY_POLL_MS).unref();
}
