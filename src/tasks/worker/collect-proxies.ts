import { startInterval } from "../../base/clock.ts";
import { proxyCounts } from "../client/actor.ts";

const LOOK_MS = 1000;

/** The longest time between two collections, in looks. */
const MOST_LOOKS = 60;

/**
 * Collects garbage from time to time while this process has proxies, and makes none. An idle process does not collect by itself, so proxies that it
 * has dropped would keep their actors.
 */
export function collectProxies(): void {
  let known = 0;
  let pause = 1;
  let left = 1;
  const look = () => {
    const { made, living } = proxyCounts;
    if (made !== known) {
      known = made;
      pause = left = 1;
    } else if (living > 0 && --left === 0) {
      // Proxies that are still here then are probably in use.
      pause = left = Math.min(2 * pause, MOST_LOOKS);
      Bun.gc(true);
    }
  };
  startInterval(look, LOOK_MS).unref();
}
