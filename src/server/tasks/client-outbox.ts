import type { Connection } from "../../rpc/connection.ts";
import { jsonLineOf } from "../../rpc/json-lines.ts";
import { coalesced } from "../../runtime/time/clock.ts";
import type { ToClient } from "../../tasks/protocol/messages.ts";
import { COUNT_REPORT_DELAY_MS } from "../../tasks/timeouts.ts";

/** If this many bytes are waiting to be sent to a client, the server drops its tasks' console output to save memory. */
const MAX_BUFFERED_BYTES = 1 << 20;

/**
 * Sends a host's messages to one client. Results wake the client through the store, so the counts of calls
 * are only bookkeeping. If the client allows it, they are delayed briefly and sent in batches.
 */
export class ClientOutbox {
  readonly #connection: Pick<Connection, "bufferedBytes" | "write">;
  #isUnhurried = false;
  #counts = { taken: 0, ended: 0, returned: 0 };
  #otherWorkers: number | undefined;
  readonly #flushLater = coalesced(() => this.flush(), COUNT_REPORT_DELAY_MS);

  constructor(connection: Pick<Connection, "bufferedBytes" | "write">) {
    this.#connection = connection;
  }

  /** Sets whether counts may be batched. Call it for each request from the client. */
  setUnhurried(isUnhurried: boolean): void {
    this.#isUnhurried = isUnhurried;
    if (!isUnhurried) this.flush();
  }

  readonly send = (message: ToClient): void => {
    // Never delay a change in `otherWorkers`, because the client uses it to distribute work.
    const otherWorkers = ("taken" in message ? message.otherWorkers : undefined) ?? this.#otherWorkers;
    const mayWait = this.#isUnhurried && otherWorkers === this.#otherWorkers;
    this.#otherWorkers = otherWorkers;
    if (mayWait && this.#add(message)) {
      this.#flushLater();
      return;
    }
    this.flush();
    if (!("printed" in message && this.#connection.bufferedBytes > MAX_BUFFERED_BYTES))
      this.#connection.write(jsonLineOf(message));
  };

  flush(): void {
    const { taken, ended, returned } = this.#counts;
    if (taken + ended + returned === 0) return;
    const lines = Object.entries(this.#counts).map(([kind, count]) => (count > 0 ? jsonLineOf({ [kind]: count }) : ""));
    this.#connection.write(lines.join(""));
    this.#counts = { taken: 0, ended: 0, returned: 0 };
  }

  /** Adds a message's count to the pending batch. Returns false if the message must be sent immediately. */
  #add(message: ToClient): boolean {
    if ("taken" in message) this.#counts.taken += message.taken;
    else if ("failed" in message) return false;
    else if ("ended" in message) this.#counts.ended += message.ended;
    else if ("returned" in message) this.#counts.returned += message.returned;
    else return false;
    return true;
  }
}
