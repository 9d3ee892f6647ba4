import { startInterval, type Timeout } from "../base/clock.ts";
import type { LockGate } from "../store/wait/lock-gate.ts";
import type { Log } from "./log.ts";
import { LOCK_PROBE_INTERVAL_MS } from "./timeouts.ts";

/** Watches for stores whose lock is held by a stopped process, and logs when that begins and ends. */
export class LockWatch {
  readonly #gates = new Map<string, LockGate>();
  readonly #log: Log;
  readonly #timer: Timeout;

  constructor(log: Log) {
    this.#log = log;
    this.#timer = startInterval(() => this.probe(), LOCK_PROBE_INTERVAL_MS).unref();
  }

  add(store: string, gate: LockGate): void {
    this.#gates.set(store, gate);
    gate.enable({
      stuck: ({ message }) => this.#log.write("store locked", { store, reason: message }),
      resumed: ms => this.#log.write("store unlocked", { store, ms: Math.round(ms) }),
      failed: error => this.#log.write("postponed work failed", { store, reason: String(error) }),
    });
  }

  /** @throws LockTimeoutError if the store is known to be locked */
  check(store: string): void {
    const error = this.#gates.get(store)?.error;
    if (error !== undefined) throw error;
  }

  /** Records an error from a store call. After a lock timeout, `check` throws until the lock is free again. */
  recordError(store: string, error: unknown): void {
    this.#gates.get(store)?.catches(error);
  }

  /** Tries the lock of each store, and returns the error of the first that is stuck. */
  probe(): Error | undefined {
    return [...this.#gates.values()].map(gate => gate.probe()).find(Boolean);
  }

  stop(): void {
    this.#timer.cancel();
  }
}
