import { now, startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import type { WorkerReports } from "../protocol/messages.ts";

/** Measures how long a call of an actor runs. Its host enforces the limit, because the call may block this thread. */
export class CallClock {
  readonly #report: (leftMs?: number) => void;
  #leftMs: number;
  #startedAt = 0;
  #timer: Timeout | undefined;

  constructor(job: number, timeoutMs: number, send: (report: WorkerReports["clock"]) => void) {
    this.#report = leftMs => send({ clock: job, timeoutMs, leftMs });
    this.#leftMs = timeoutMs;
  }

  start(): void {
    this.#startedAt = now();
    this.#timer = startTimeout(() => this.#report(0), this.#leftMs).unref();
    this.#report(this.#leftMs);
  }

  stop(): void {
    this.#leftMs = Math.max(1, this.#leftMs - (now() - this.#startedAt));
    this.#timer?.cancel();
    this.#report();
  }
}
