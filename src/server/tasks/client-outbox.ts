import type { Connection } from "../../rpc/connection.ts";
import { jsonLineOf } from "../../rpc/json-lines.ts";
import { coalesced } from "../../runtime/time/clock.ts";
import type { ToClient } from "../../tasks/protocol/messages.ts";
import { COUNT_REPORT_DELAY_MS } from "../../tasks/timeouts.ts";

/** If this many bytes are waiting to be sent to a client, the server drops its tasks' console output to save memory. */
const MAX_BUFFERED_BYTES = 1 << 20;

/**
 * Sends a host's messages to one client. Results wake the client through the store, so the counts of taken and ended
 * calls are only bookkeeping, and are added up for a moment if the client allows it.
 */
export class ClientOutbox {
  readonly #connection: Pick<Connection, "bufferedBytes" | "write">;
  #isUnhurried = false;
  #taken = 0;
  #ended = 0;
  #otherWorkers: number | undefined;
  readonly #flushLater = coalesced(() => this.flush(), COUNT_REPORT_DELAY_MS);

  constructor(connection: Pick<Connection, "bufferedBytes" | "write">) {
    this.#connection = connection;
  }

  /** Call for each request. */
  setUnhurried(isUnhurried: boolean): void {
    this.#isUnhurried = isUnhurried;
    if (!isUnhurried) this.flush();
  }

  readonly send = (message: ToClient): void => {
    // A client that spreads work needs to know at once when this number changes.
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
    if (this.#taken + this.#ended === 0) return;
    const taken = this.#taken === 0 ? "" : jsonLineOf({ taken: this.#taken });
    this.#connection.write(this.#ended === 0 ? taken : taken + jsonLineOf({ ended: this.#ended }));
    this.#taken = 0;
    this.#ended = 0;
  }

  /** Returns false for a message that must not wait. */
  #add(message: ToClient): boolean {
    if ("taken" in message) this.#taken += message.taken;
    else if ("ended" in message && message.failed === undefined) this.#ended += message.ended;
    else return false;
    return true;
  }
}
