interface Waiter {
  readonly bytes: number;
  readonly priority: number;
  readonly enter: () => void;
}

/** Limits the bytes of the transfers that run at once. One that is larger than the limit runs alone. */
export class Admission {
  readonly #limit: number;
  readonly #waiters: Waiter[] = [];
  #used = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** The bytes of the transfers that run. */
  get used(): number {
    return this.#used;
  }

  /** Runs `work` when there is space for it. Those of a higher priority go first, then those that came first. */
  async run<T>(bytes: number, priority: number, work: () => Promise<T>): Promise<T> {
    if (this.#waiters.length > 0 || !this.#fits(bytes)) {
      await new Promise<void>(enter => {
        const behind = this.#waiters.findIndex(other => other.priority < priority);
        this.#waiters.splice(behind < 0 ? this.#waiters.length : behind, 0, { bytes, priority, enter });
      });
    } else {
      this.#used += bytes;
    }
    try {
      return await work();
    } finally {
      this.#used -= bytes;
      this.#next();
    }
  }

  #fits(bytes: number): boolean {
    return this.#used === 0 || this.#used + bytes <= this.#limit;
  }

  #next(): void {
    while (this.#waiters.length > 0 && this.#fits(this.#waiters[0]!.bytes)) {
      const { bytes, enter } = this.#waiters.shift()!;
      this.#used += bytes;
      enter();
    }
  }
}
