import { backoffDelay } from "../../base/backoff.ts";
import { startInterval } from "../../base/clock.ts";
import { proxyCounts } from "../client/actor.ts";
import { PROXY_POLL_MS } from "../timeouts.ts";

/** The number of polls between two collections. */
const COLLECTION_BACKOFF = { initial: 2, max: 60 };

/**
 * Collects garbage from time to time while this process has proxies, and makes none. An idle process does not collect by itself, so proxies that it
 * has dropped would keep their actors.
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
      // Proxies that are still here then are probably in use.
      left = backoffDelay(COLLECTION_BACKOFF, collections++);
      Bun.gc(true);
    }
  };
  startInterval(look, PROXY_POLL_MS).unref();
}
