import { now, startInterval, type Timeout } from "../../runtime/time/clock.ts";
import { STALL_POLL_MS } from "../timeouts.ts";

/** A transfer slower than this counts as stalled. */
const MIN_BYTES_PER_SECOND = 1024;

interface Watched {
  /** Bytes transferred so far. */
  transferred: () => number;
  abort: () => void;
  last: number;
  since: number;
}

/** Aborts transfers that make almost no progress for `timeoutS` seconds. All transfers share one timer. */
export class StallWatch {
  readonly #watched = new Set<Watched>();
  readonly #timer: Timeout;

  constructor(timeoutS: number) {
    this.#timer = startInterval(() => this.#check(timeoutS * 1000), STALL_POLL_MS).unref();
  }

  /** Watches a transfer until the returned function is called. Calls `abort` if it stalls. */
  watch(transferred: () => number, abort: () => void): () => void {
    const watched = { transferred, abort, last: transferred(), since: now() };
    this.#watched.add(watched);
    return () => this.#watched.delete(watched);
  }

  stop(): void {
    this.#timer.cancel();
  }

  #check(timeoutMs: number): void {
    const time = now();
    for (const watched of this.#watched) {
      const elapsed = time - watched.since;
      if (elapsed < timeoutMs) continue;
      const transferred = watched.transferred();
      if (transferred - watched.last < (MIN_BYTES_PER_SECOND * elapsed) / 1000) {
        this.#watched.delete(watched);
        watched.abort();
      } else {
        watched.last = transferred;
        watched.since = time;
      }
    }
  }
}
