/** Setting `work` to undefined cancels the timer. */
export interface Timer {
  readonly at: number;
  work: (() => void) | undefined;
}

/** Virtual time. Work that is due at the same time runs in the order in which it was scheduled. */
export class Clock {
  now = 0;
  /** The earliest comes last. */
  readonly #timers: Timer[] = [];

  get isIdle(): boolean {
    return this.#timers.length === 0;
  }

  at(at: number, work: () => void): Timer {
    const timer = { at, work };
    if (at < Infinity) this.#timers.splice(this.#timers.findLastIndex(other => other.at > at) + 1, 0, timer);
    return timer;
  }

  after(ms: number, work: () => void): Timer {
    return this.at(this.now + ms, work);
  }

  /** Advances to the next timer and runs it. Returns false if there is none. */
  step(): boolean {
    const next = this.#timers.pop();
    if (next?.work === undefined) return next !== undefined;
    this.now = next.at;
    next.work();
    return true;
  }
}
