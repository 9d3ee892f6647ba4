import { symbols } from "../../native/symbols.ts";
import { startInterval, type Timeout } from "../../runtime/time/clock.ts";

/** Sends state and watchdog notifications to systemd (`Type=notify`). No-op when not run by systemd. */
export class Supervisor {
  readonly #socket = process.env.NOTIFY_SOCKET || undefined;
  #timer: Timeout | undefined;

  constructor() {
    const { WATCHDOG_USEC: interval, WATCHDOG_PID: pid } = process.env;
    if (this.#socket === undefined || !Number(interval) || (pid && Number(pid) !== process.pid)) return;
    // Ping twice per watchdog interval, as systemd recommends. If the event loop hangs, the pings stop.
    this.#timer = startInterval(() => this.#send("WATCHDOG=1"), Number(interval) / 2000).unref();
  }

  ready(): void {
    this.#send("READY=1");
  }

  /** Notifies systemd that a reload has begun. Call `ready` afterwards, because systemd waits for it. */
  reloading(): void {
    this.#send("RELOADING=1");
  }

  stopping(): void {
    this.#timer?.cancel();
    this.#send("STOPPING=1");
  }

  #send(state: string): void {
    if (this.#socket === undefined) return;
    // Ignore errors: the service keeps running if its supervisor is gone.
    symbols().plasmid_tell_supervisor(Buffer.from(`${this.#socket}\0`), Buffer.from(`${state}\0`));
  }
}
