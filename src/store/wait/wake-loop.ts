import { type PlasmidError, SystemError } from "../../base/errors.ts";
import type { Governor } from "../../gc/governor.ts";
import { Event } from "../../native/code.ts";
import type { Segment } from "../../native/segment.ts";
import { checkForReload } from "../../runtime/modules/hot-reload.ts";
import type { Pollable } from "./poller.ts";
import { WakeSocket, type WakeTarget } from "./wake-socket.ts";

export interface WakeHandler {
  /** Called when something that is awaited may have changed. */
  poll(): void;
  /** Called when the store is destroyed. */
  destroyed(): void;
  /** Called when this thread can no longer be woken. */
  failed(error: PlasmidError): void;
}

/** Connects a Store to its thread's event loop: delivers wake-ups, and keeps the process alive during waits. */
export class WakeLoop implements WakeTarget, Pollable {
  readonly segment: Segment;
  readonly #handler: WakeHandler;
  readonly #gc: Governor;
  readonly #onExit: () => void;
  readonly #socket: WakeSocket;
  #holds = 0;
  #listeners = 0;
  #closed = false;
  #error: PlasmidError | undefined;
  /** The number of wake-ups of this process at the last `poll`. */
  #wakeCount = 0;

  /** `onExit` runs if the process exits with the store open. No application code runs after it. */
  constructor(segment: Segment, handler: WakeHandler, gc: Governor, onExit: () => void = () => undefined) {
    this.segment = segment;
    this.#handler = handler;
    this.#gc = gc;
    this.#onExit = onExit;
    this.#socket = WakeSocket.of(this);
  }

  /** Keeps the process alive until a matching `release`. @throws SystemError if this thread cannot be woken. */
  hold(): void {
    if (this.#error !== undefined) throw this.#error;
    if (this.#holds++ !== 0) return;
    this.#socket.listen(this);
    this.#socket.hold();
  }

  release(): void {
    if (--this.#holds !== 0) return;
    this.#socket.release();
    this.rest();
  }

  /** Requests wake-ups until `unlisten`, without keeping the process alive. */
  listen(): void {
    if (this.#error !== undefined) throw this.#error;
    this.#listeners++;
    this.#socket.listen(this);
  }

  unlisten(): void {
    this.#listeners--;
    this.rest();
  }

  /** Tells the core to stop waking this Store, unless it still has waiters or listeners. */
  rest(): void {
    if (this.#holds !== 0 || this.#listeners !== 0) return;
    this.#socket.unlisten(this);
    this.segment.core.plasmid_unwatch(this.segment.at);
  }

  setPolled(isPolled: boolean): void {
    // Don't refresh `#wakeCount`: a process that just incremented the count may see this flag and skip its datagram.
    this.segment.core.plasmid_set_polled(this.segment.at, +isPolled);
  }

  poll(): boolean {
    const count = this.segment.core.plasmid_wake_count(this.segment.at);
    if (count === this.#wakeCount) return false;
    this.#wakeCount = count;
    // The other Stores of this socket have missed their wake-up too.
    this.#socket.wakeAll();
    return true;
  }

  /** False for the in-process backend. */
  get isPollable(): boolean {
    return this.segment.core.host === undefined;
  }

  /** Handles the events since the last wake-up. */
  wake(): void {
    const { core, at } = this.segment;
    const events = core.plasmid_events(at);
    if ((events & Event.COLLECT) !== 0) this.#gc.serveRequest();
    if ((events & Event.COLLECTABLE) !== 0) this.#gc.pollSoon();
    if ((events & Event.DESTROYED) !== 0) this.#handler.destroyed();
    if ((events & Event.WAKE) !== 0) this.#poll();
  }

  #poll(): void {
    if (this.#closed) return;
    // Old code must not get the event, and Bun 1.5 may not run timers once a reload has thrown.
    checkForReload();
    this.#handler.poll();
    this.segment.core.plasmid_lookup_done(this.segment.at);
  }

  exiting(): void {
    this.#onExit();
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#socket.leave(this);
  }

  gone(cause?: unknown): void {
    if (this.#closed || this.#error !== undefined) return;
    const context = { store: this.segment.name, cause };
    this.#error = new SystemError(
      "the socket that wakes this thread's event loop is gone",
      context,
      "open the store again",
    );
    this.#handler.failed(this.#error);
  }
}
