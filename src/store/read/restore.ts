import type { Segment } from "../../native/segment.ts";
import type { ObjectRef } from "../../object/ref.ts";

/** Returned by `plasmid_restore_poll` while the restore is running. */
const RUNNING = 1;

/** Restores one spilled object on the core's background thread, so that the event loop is not blocked. */
export class Restore {
  readonly #segment: Segment;
  #request = 0;
  #ended = false;

  constructor(segment: Segment) {
    this.#segment = segment;
  }

  /** True from `begin` until `poll` observes completion. */
  get isRunning(): boolean {
    return this.#request !== 0 && !this.#ended;
  }

  /** Starts restoring the object, ending any earlier restore. Returns the same as `poll`. */
  begin(ref: ObjectRef): number | undefined {
    this.end();
    const request = this.#segment.byRef.restoreBegin(ref);
    if (request <= 0) return request === 0 ? undefined : request;
    this.#request = request;
    return this.poll();
  }

  /**
   * Returns the restore's result code. Returns undefined while it is running or waiting for other restores, and then a
   * wake-up follows. After success (0), the object stays in memory until `end`.
   */
  poll(): number | undefined {
    const { core, at } = this.#segment;
    const code = core.plasmid_restore_poll(at, this.#request);
    if (code === RUNNING) return undefined;
    this.#ended = true;
    return code;
  }

  /** Ends the restore, after which the object may be spilled again. */
  end(): void {
    if (this.#request !== 0) this.#segment.core.plasmid_restore_end(this.#segment.at, this.#request);
    this.#request = 0;
    this.#ended = false;
  }
}
