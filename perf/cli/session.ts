import { RunDirectories } from "../run/run-directories.ts";
import { Interrupt } from "./interrupt.ts";

/** Resources shared by all parts of a command: its temporary directories and the Ctrl-C handler. */
export class Session implements Disposable {
  readonly directories = new RunDirectories();
  readonly interrupt = new Interrupt();

  constructor() {
    this.interrupt.cleanUp(() => this.directories[Symbol.dispose]());
  }

  get signal(): AbortSignal {
    return this.interrupt.signal;
  }

  [Symbol.dispose](): void {
    this.interrupt[Symbol.dispose]();
    this.directories[Symbol.dispose]();
  }
}
