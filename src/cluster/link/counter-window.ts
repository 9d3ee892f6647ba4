/** Number of recent request counters remembered, which limits how far out of order a request may arrive. */
const SIZE = 1024;

/** Prevents replays: accepts each request counter once, and rejects those more than 1,023 below the highest seen. */
export class CounterWindow {
  readonly #seen = new Uint8Array(SIZE);
  #highest = 0;

  accept(counter: number): boolean {
    if (!Number.isSafeInteger(counter) || counter < 1 || counter <= this.#highest - SIZE) return false;
    if (counter > this.#highest) {
      if (counter - this.#highest >= SIZE) this.#seen.fill(0);
      else for (let skipped = this.#highest + 1; skipped < counter; skipped++) this.#seen[skipped % SIZE] = 0;
      this.#highest = counter;
    } else if (this.#seen[counter % SIZE] === 1) {
      return false;
    }
    this.#seen[counter % SIZE] = 1;
    return true;
  }
}
