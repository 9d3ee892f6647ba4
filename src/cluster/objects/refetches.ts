import { now } from "../../base/clock.ts";
import { REFETCH_HOLD_MS, REFETCH_WINDOW_MS } from "../timeouts.ts";

/** The most arrivals that are remembered. Only the recent ones matter. */
const MAX_ARRIVALS = 1024;

/**
 * Detects copies that are evicted before their readers get to them. A full store evicts copies first, so fetches that
 * don't fit side by side could otherwise displace each other forever.
 */
export class Refetches {
  /** By object, oldest first. */
  readonly #arrivals = new Map<string, { readonly at: number; readonly holdMs: number }>();

  /** Call it when a fetch begins. Returns how long the object must stay after its arrival, in milliseconds. */
  holdMsOf(key: string): number {
    const last = this.#arrivals.get(key);
    if (last === undefined || now() - last.at > last.holdMs + REFETCH_WINDOW_MS) return 0;
    return Math.min(Math.max(2 * last.holdMs, REFETCH_HOLD_MS.initial), REFETCH_HOLD_MS.max);
  }

  onArrival(key: string, holdMs: number): void {
    this.#arrivals.delete(key);
    this.#arrivals.set(key, { at: now(), holdMs });
    if (this.#arrivals.size > MAX_ARRIVALS) this.#arrivals.delete(this.#arrivals.keys().next().value!);
  }
}
