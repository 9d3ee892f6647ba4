import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "./program.ts";

/** The time of day of some processes of a test. The clock of the machine never changes. */
export class ShiftedClock implements Disposable {
  readonly #folder = temporaryFolder("clock");
  readonly #library = join(this.#folder.path, "clock.so");
  readonly #file = join(this.#folder.path, "shift");
  /** The words before a command that runs with this clock. */
  readonly launcher = ["env", `LD_PRELOAD=${this.#library}`, `PLASMID_TEST_CLOCK=${this.#file}`];

  constructor() {
    writeFileSync(this.#file, new Int32Array(1));
    const source = join(import.meta.dir, "shifted-clock.c");
    const compiler = process.env.CC ?? "cc";
    const { exitCode, stderr } = Bun.spawnSync([compiler, "-shared", "-fPIC", "-o", this.#library, source]);
    if (exitCode === 0) return;
    this[Symbol.dispose]();
    throw new Error(`${compiler} failed: ${stderr}`);
  }

  /** Sets the clock to so many hours after that of the machine. */
  shift(hours: number): void {
    // The processes have mapped the file, so it must keep its length.
    writeFileSync(this.#file, Int32Array.of(hours * 3600), { flag: "r+" });
  }

  [Symbol.dispose](): void {
    this.#folder[Symbol.dispose]();
  }
}

/** The whole hours by which a time of day, in milliseconds, is ahead of the machine's clock. */
export function hoursAhead(timeMs: number): number {
  // The sum turns -0 into 0.
  return Math.round((timeMs - Date.now()) / 3_600_000) + 0;
}
