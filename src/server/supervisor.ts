import { startInterval, type Timeout } from "../base/clock.ts";
import { symbols } from "../native/symbols.ts";

/** Tells systemd about the state of a service (type `notify`), and that it still runs. Does nothing without systemd. */
export class Supervisor {
  readonly #socket: string | undefined;
  #timer: Timeout | undefined;

  constructor(environment: Record<string, string | undefined> = process.env) {
    this.#socket = environment.NOTIFY_SOCKET || undefined;
    const { WATCHDOG_USEC: interval, WATCHDOG_PID: pid } = environment;
    if (this.#socket === undefined || !Number(interval) || (pid && Number(pid) !== process.pid)) return;
    // systemd advises half of the interval. The event loop sends it, so a blocked server is noticed.
    this.#timer = startInterval(() => this.#send("WATCHDOG=1"), Number(interval) / 2000);
    this.#timer.unref();
  }

  ready(): void {
    this.#send("READY=1");
  }

  /** Before and after a reload; systemd waits for the second. */
  reloading(): void {
    this.#send("RELOADING=1");
  }

  stopping(): void {
    this.#timer?.cancel();
    this.#send("STOPPING=1");
  }

  #send(state: string): void {
    if (this.#socket === undefined) return;
    // A supervisor that is gone does not end its service.
    symbols().plasmid_tell_supervisor(Buffer.from(`${this.#socket}\0`), Buffer.from(`${state}\0`));
  }
}
