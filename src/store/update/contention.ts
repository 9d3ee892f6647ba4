import type { Segment } from "../../native/segment.ts";
import { inNextTurn } from "../../runtime/time/clock.ts";
import { TURN_MS } from "../timeouts.ts";

/** The weight of the latest pause in their moving average, and the limit on what one pause counts. */
const PAUSE_WEIGHT = 1 / 8;
const MAX_PAUSE_MS = 0.3;

/** How one Store updates a name that other updaters compete for. It decides speed, never results. */
export class Contention {
  /** The shorter of the last two attempts, so that one slow function changes nothing. Undefined before the first. */
  usualMs: number | undefined;
  /** The ticket that the last update has left to the next one, or 0. */
  ticket = 0;
  /** When the current ticket must go to the next in line. */
  sliceEnd = 0;
  /** When the last update ended. */
  endedAt = Infinity;
  readonly #segment: Segment;
  #lastMs = Infinity;
  #pauseMs = 0;
  /** The number of event loop turns until a kept ticket is released; 0 if no check is scheduled. */
  #turnsLeft = 0;

  constructor(segment: Segment) {
    this.#segment = segment;
  }

  get isCheap(): boolean {
    return this.usualMs !== undefined && this.usualMs < TURN_MS.cheap;
  }

  /** Whether the pauses between updates waste less time than handing over the turn for each of them would. */
  get isBackToBack(): boolean {
    return this.#pauseMs < TURN_MS.handover + (this.usualMs ?? 0) / 4;
  }

  /** Begins an update. Returns the ticket that it inherits, or 0. */
  begin(time: number): number {
    const pauseMs = Math.min(Math.max(0, time - this.endedAt), MAX_PAUSE_MS);
    this.#pauseMs += (pauseMs - this.#pauseMs) * PAUSE_WEIGHT;
    if (time >= this.sliceEnd) this.release();
    const { ticket } = this;
    this.ticket = 0;
    return ticket;
  }

  noteAttempt(ms: number): void {
    this.usualMs = Math.min(ms, this.#lastMs);
    this.#lastMs = ms;
  }

  /** Keeps a turn for the next update, until a whole turn of the event loop has passed without one, or it expires. */
  keep(ticket: number): void {
    this.release();
    this.ticket = ticket;
    if (this.#turnsLeft === 0) inNextTurn(this.#check);
    this.#turnsLeft = 2;
  }

  release(): void {
    if (this.ticket !== 0) this.#segment.core.plasmid_turn_end(this.#segment.at, this.ticket);
    this.ticket = 0;
  }

  readonly #check = (): void => {
    if (--this.#turnsLeft > 0) inNextTurn(this.#check);
    else this.release();
  };
}
