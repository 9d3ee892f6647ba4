/** How far requests may arrive out of order. */
const SIZE = 1024;

/** Replay protection: accepts each counter of a session once, and rejects any more than 1,023 below the highest. */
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
