/** Runs a random sample of tests that fits into a time limit. */
import { AsyncLocalStorage } from "node:async_hooks";
import { randomInt } from "node:crypto";
import type { Outcome } from "./report.ts";
import { machine } from "./slots.ts";

/** The tests of one stage that may be left out. */
export class Sample {
  readonly #limitS: number;
  #needsTest: boolean;
  /** Jobs that wait until the stage has run a test. Each is resumed with whether it has to run regardless of the time. */
  readonly #waiting: ((isRequired: boolean) => void)[] = [];
  #isChoosing = false;

  /**
   * @param limitS no job starts after this process has run for that time
   * @param needsTest whether random jobs run regardless of the time, one by one, until one of them has run a test
   */
  constructor(limitS: number, needsTest: boolean) {
    this.#limitS = limitS;
    this.#needsTest = needsTest;
  }

  /** Applies the time limit to the tests that `steps` starts. */
  of<T>(steps: () => Promise<T>): Promise<T> {
    return current.run(this, steps);
  }

  async run(name: string, load: number, work: () => Promise<Outcome>): Promise<Outcome> {
    if (this.#needsTest && (await this.#waitForChoice())) return await this.#runRequired(load, work);
    const leftOut: Outcome = { passed: 0, leftOut: [name], failures: [] };
    return await machine.run(load, async () => (process.uptime() < this.#limitS ? work() : leftOut), true);
  }

  #waitForChoice(): Promise<boolean> {
    // A step queues all of its jobs in one turn.
    if (!this.#isChoosing) setImmediate(() => this.#choose());
    this.#isChoosing = true;
    return new Promise(resume => this.#waiting.push(resume));
  }

  #choose(): void {
    if (!this.#needsTest) for (const resume of this.#waiting.splice(0)) resume(false);
    this.#isChoosing = this.#waiting.length > 0;
    if (this.#isChoosing) this.#waiting.splice(randomInt(this.#waiting.length), 1)[0]!(true);
  }

  async #runRequired(load: number, work: () => Promise<Outcome>): Promise<Outcome> {
    try {
      const outcome = await machine.run(load, work);
      this.#needsTest = outcome.passed === 0 && outcome.failures.length === 0;
      return outcome;
    } finally {
      this.#choose();
    }
  }
}

const current = new AsyncLocalStorage<Sample>();

/** Runs a file or group of tests when there is room for its load, unless it belongs to a sample whose time is over. */
export function runInTime(name: string, load: number, work: () => Promise<Outcome>): Promise<Outcome> {
  return current.getStore()?.run(name, load, work) ?? machine.run(load, work);
}
