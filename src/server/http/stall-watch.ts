import { now, startInterval, type Timeout } from "../../base/clock.ts";
import { STALL_POLL_MS } from "../timeouts.ts";

/** A transfer slower than this is a stalled one. */
const LEAST_BYTES_PER_SECOND = 1024;

interface Watched {
  /** The bytes that have moved so far. */
  moved: () => number;
  end: () => void;
  last: number;
  since: number;
}

/** Ends the transfers of clients that send or take almost nothing for a while. One timer serves all of them. */
export class StallWatch {
  readonly #watched = new Set<Watched>();
  readonly #timer: Timeout;

  constructor(timeoutS: number) {
    this.#timer = startInterval(() => this.#look(timeoutS * 1000), STALL_POLL_MS);
    this.#timer.unref();
  }

  /** Watches a transfer until the returned function is called. `end` cuts it off. */
  watch(moved: () => number, end: () => void): () => void {
    const watched = { moved, end, last: moved(), since: now() };
    this.#watched.add(watched);
    return () => this.#watched.delete(watched);
  }

  stop(): void {
    this.#timer.cancel();
  }

  #look(timeoutMs: number): void {
    const time = now();
    for (const watched of this.#watched) {
      const elapsed = time - watched.since;
      if (elapsed < timeoutMs) continue;
      const moved = watched.moved();
      if (moved - watched.last < (LEAST_BYTES_PER_SECOND * elapsed) / 1000) {
        this.#watched.delete(watched);
        watched.end();
      } else {
        watched.last = moved;
        watched.since = time;
      }
    }
  }
}
