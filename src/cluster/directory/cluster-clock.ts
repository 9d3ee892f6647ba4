import { now } from "../../runtime/time/clock.ts";

/**
 * The clock's resolution. Redis runs fewer scripts per millisecond than this, so versions don't get ahead of the clock.
 * Lua prints 14 digits of a number, which is enough for 158 years of ticks.
 */
export const TICKS_PER_MS = 20;

const EPOCH_MS = Date.UTC(2020, 0);

/** Half of that range, so that a wrong system clock cannot use it up. */
const MAX_INITIAL_TIME = 5e13;

/** The time at which the clock of an empty directory starts, unless a running node supplies one. */
export function initialTime(): number {
  return Math.min(Math.max(0, Date.now() - EPOCH_MS) * TICKS_PER_MS, MAX_INITIAL_TIME);
}

/**
 * This node's view of the hybrid logical clock that the versions of names come from. A counter would issue the same
 * versions again after a failover to a replica that lacks some writes. This clock runs on with the node's monotonic
 * time, so a later binding has a higher version even if its publisher has never heard of the earlier one.
 */
export class ClusterClock {
  #offset = Number.NEGATIVE_INFINITY;

  /** A lower bound of the cluster's time, in ticks. It is behind by about the latency of a reply. */
  get time(): number {
    return Math.max(0, Math.floor(this.#offset + now() * TICKS_PER_MS));
  }

  /** Advances to a time or version that the directory has reported. */
  observe(time: number): void {
    this.#offset = Math.max(this.#offset, time - now() * TICKS_PER_MS);
  }
}
