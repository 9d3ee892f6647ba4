import type { Segment } from "../../native/segment.ts";
import { inNextTurn } from "../../runtime/time/clock.ts";
import { TURN_MS } from "../timeouts.ts";

/** The history of all names is dropped when more have been contended. */
const MAX_NAMES = 256;
/** The weight of the latest pause in their moving average, and the limit on what one pause counts. */
const PAUSE_WEIGHT = 1 / 8;
const MAX_PAUSE_MS = 0.3;

/** How one Store updates a name that other updaters compete for. It decides speed, never results. */
export class Contention {
  /** The shorter of the last two attempts, so that one slow function changes nothing. Undefined before the first. */
  usualMs: number | undefined;
  /** The ticket that the last update has left to the next one, or 0. */
  ticket = 0;
  /** When that ticket must go to the next in line. */
  sliceEnd = 0;
  /** When the last update ended. */
  endedAt = Infinity;
  #lastMs = Infinity;
  #pauseMs = 0;

  get isCheap(): boolean {
    return this.usualMs !== undefined && this.usualMs < TURN_MS.cheap;
  }

  /** Whether the pauses between updates waste less time than handing over the turn for each of them would. */
  get isBackToBack(): boolean {
    return this.#pauseMs < TURN_MS.handover + (this.usualMs ?? 0) / 4;
  }

  noteBegin(time: number): void {
    const pauseMs = Math.min(Math.max(0, time - this.endedAt), MAX_PAUSE_MS);
    this.#pauseMs += (pauseMs - this.#pauseMs) * PAUSE_WEIGHT;
  }

  noteAttempt(ms: number): void {
    this.usualMs = Math.min(ms, this.#lastMs);
    this.#lastMs = ms;
  }
}

/** The contended names of one Store, and the turns that it keeps between updates. */
export class Contentions {
  readonly #segment: Segment;
  readonly #byName = new Map<string, Contention>();
  /** Those that have kept a ticket since the last check, and before it. */
  #recent = new Set<Contention>();
  #earlier = new Set<Contention>();
  #isChecking = false;

  constructor(segment: Segment) {
    this.#segment = segment;
  }

  find(name: string): Contention | undefined {
    return this.#byName.size === 0 ? undefined : this.#byName.get(name);
  }

  add(name: string): Contention {
    if (this.#byName.size === MAX_NAMES) this.#byName.clear();
    return this.#byName.getOrInsertComputed(name, () => new Contention());
  }

  /** Keeps a turn for the next update, until a whole turn of the event loop has passed without one, or it expires. */
  keep(contention: Contention, ticket: number, sliceEnd: number): void {
    this.release(contention);
    contention.ticket = ticket;
    contention.sliceEnd = sliceEnd;
    this.#recent.add(contention);
    if (!this.#isChecking) inNextTurn(this.#check);
    this.#isChecking = true;
  }

  release(contention: Contention): void {
    if (contention.ticket !== 0) this.#segment.core.plasmid_turn_end(this.#segment.at, contention.ticket);
    contention.ticket = 0;
  }

  releaseAll(): void {
    for (const contention of [...this.#recent, ...this.#earlier]) this.release(contention);
  }

  readonly #check = (): void => {
    for (const contention of this.#earlier) if (!this.#recent.has(contention)) this.release(contention);
    this.#earlier.clear();
    [this.#earlier, this.#recent] = [this.#recent, this.#earlier];
    this.#isChecking = this.#earlier.size > 0;
    if (this.#isChecking) inNextTurn(this.#check);
  };
}
