import { nextTurn, now } from "../../runtime/time/clock.ts";
import { race } from "./race.ts";

/** Counts pending work, so that a shutdown can wait for it to drain. */
export class WaitGroup {
  #count = 0;
  #drained: PromiseWithResolvers<void> | undefined;

  get count(): number {
    return this.#count;
  }

  add(count = 1): void {
    this.set(this.#count + count);
  }

  done(count = 1): void {
    this.set(this.#count - count);
  }

  /** Sets the count directly, for work that is counted elsewhere, such as in the size of a map. */
  set(count: number): void {
    this.#count = count;
    if (count > 0) return;
    this.#drained?.resolve();
    this.#drained = undefined;
  }

  /** Resolves when no work is pending, or after `timeoutMs`. */
  async wait(timeoutMs = Infinity): Promise<void> {
    const deadline = now() + timeoutMs;
    while (this.#count > 0 && now() < deadline) {
      this.#drained ??= Promise.withResolvers();
      const isDrained = await race(
        this.#drained.promise.then(() => true),
        { timeoutMs: deadline - now() },
      );
      if (!isDrained) return;
      // Let the callbacks of the work that just finished run, because they may add more work.
      await nextTurn();
    }
  }
}
