/**
 * Signal handling. The first Ctrl-C aborts the current work, and the command saves and prints its partial results. A
 * second Ctrl-C, SIGTERM or SIGHUP cleans up and exits.
 */
export class Interrupt implements Disposable {
  readonly #controller = new AbortController();
  readonly #cleanUps: (() => void)[] = [];
  readonly #onExit = () => {
    for (const work of this.#cleanUps) work();
  };
  readonly #onInt = () => {
    if (this.#controller.signal.aborted) process.exit(130);
    process.stderr.write("\nstopping; partial results are saved (press Ctrl-C again to exit now)\n");
    this.#controller.abort();
    // Exit with 130 even if the command succeeds, because its results are incomplete.
    process.once("exit", () => {
      process.exitCode = 130;
    });
  };
  readonly #onTerm = () => process.exit(143);

  constructor() {
    process.on("SIGINT", this.#onInt).on("exit", this.#onExit);
    process.on("SIGTERM", this.#onTerm).on("SIGHUP", this.#onTerm);
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Registers a callback that runs if the process exits before this object is disposed. */
  cleanUp(work: () => void): void {
    this.#cleanUps.push(work);
  }

  [Symbol.dispose](): void {
    process.off("SIGINT", this.#onInt).off("exit", this.#onExit);
    process.off("SIGTERM", this.#onTerm).off("SIGHUP", this.#onTerm);
  }
}
