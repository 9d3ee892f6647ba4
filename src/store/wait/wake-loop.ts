import { now, startTimeout } from "../../base/clock.ts";
import { type PlasmidError, SystemError } from "../../base/errors.ts";
import { Event } from "../../native/code.ts";
import type { Segment } from "../../native/segment.ts";
import type { WriteWarnings } from "../admin/write-warnings.ts";
import type { GcTrigger } from "./gc-trigger.ts";
import { WakeSocket, type WakeTarget } from "./wake-socket.ts";

/** The store's reactions to a wake-up. */
export interface WakeHandler {
  /** Something that the program waits for may be there, in these groups: see plasmid_woken. */
  look(groups: number): void;
  /** How many milliseconds the next look should wait after the last one. */
  readonly pauseMs: number;
  /** The store was destroyed. */
  destroyed(): void;
  /** This thread can no longer be woken. */
  failed(error: PlasmidError): void;
}

/** Connects one Store to the event loop of its thread: it delivers wake-ups, and keeps the process alive while the program waits. */
export class WakeLoop implements WakeTarget {
  readonly segment: Segment;
  readonly #handler: WakeHandler;
  readonly #warnings: WriteWarnings;
  readonly #gc: GcTrigger;
  readonly #onExit: (last: boolean) => void;
  readonly #socket: WakeSocket;
  #holds = 0;
  #listeners = 0;
  #closed = false;
  /** The time before which this thread does not look again; 0: it may at any time. */
  #nextLook = 0;
  #looksLater = false;
  #error: PlasmidError | undefined;

  /** `onExit` is called when the process exits while the store is open; `last`: no other code of the program runs after it. */
  constructor(
    segment: Segment,
    handler: WakeHandler,
    warnings: WriteWarnings,
    gc: GcTrigger,
    onExit: (last: boolean) => void = () => undefined,
  ) {
    this.segment = segment;
    this.#handler = handler;
    this.#warnings = warnings;
    this.#gc = gc;
    this.#onExit = onExit;
    this.#socket = WakeSocket.of(this);
  }

  /**
   * Keeps the process alive until `release` was called as often.
   *
   * @throws SystemError if this thread cannot be woken.
   */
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

  /** Asks for wake-ups until `unlisten`, but lets the process end. */
  listen(): void {
    if (this.#error !== undefined) throw this.#error;
    this.#listeners++;
    this.#socket.listen(this);
  }

  unlisten(): void {
    this.#listeners--;
    this.rest();
  }

  /** Tells the core to stop watching for this Store if nobody waits or listens. */
  rest(): void {
    if (this.#holds !== 0 || this.#listeners !== 0) return;
    this.#socket.unlisten(this);
    this.segment.core.plasmid_unwatch(this.segment.at);
  }

  /** Handles the events since the last wake-up. */
  wake(): void {
    const { core, at } = this.segment;
    const events = core.plasmid_events(at);
    if ((events & Event.COLLECT) !== 0) this.#gc.answer();
    if ((events & Event.STRAY) !== 0) this.#warnings.tellAll();
    if ((events & Event.DESTROYED) !== 0) this.#handler.destroyed();
    if ((events & Event.WAKE) === 0 || this.#looksLater) return;
    const pause = this.#nextLook - (this.#nextLook === 0 ? 0 : now());
    this.#looksLater = pause > 0;
    if (this.#looksLater) startTimeout(() => this.#look(), pause);
    else this.#look();
  }

  #look(): void {
    this.#looksLater = false;
    if (this.#closed) return;
    this.#handler.look(this.segment.core.plasmid_woken(this.segment.at));
    this.segment.core.plasmid_lookup_done(this.segment.at);
    const { pauseMs } = this.#handler;
    this.#nextLook = pauseMs === 0 ? 0 : now() + pauseMs;
  }

  exiting(last: boolean): void {
    this.#onExit(last);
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
