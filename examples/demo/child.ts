import { onExit } from "./cleanup.ts";
import { Mailbox, type Partner } from "./partner.ts";

const failure = Promise.withResolvers<never>();
/** Rejects if a child process exits before `release` has asked it to. */
export const childFailed = failure.promise;

/** A child process of the demo, with an IPC channel for small messages. It never outlives this process. */
export class Child implements Partner {
  #process: Bun.Subprocess<"ignore", "inherit", "pipe">;
  #messages = new Mailbox();
  #released = false;

  constructor(
    readonly name: string,
    script: string,
    directory: string,
    ...args: string[]
  ) {
    this.#process = Bun.spawn([process.execPath, `${import.meta.dir}/${script}`, directory, ...args], {
      stdio: ["ignore", "inherit", "pipe"],
      serialization: "advanced",
      // Use a separate process group, so that Ctrl-C reaches only the parent, which then stops its children in order.
      detached: true,
      ipc: message => this.#messages.add(message),
    });
    // SIGTERM lets the child stop its own subprocesses.
    onExit(() => this.#process.kill("SIGTERM"));
    void this.#watch();
  }

  get pid(): number {
    return this.#process.pid;
  }

  /** The child's next message. */
  next<T>(): Promise<T> {
    return this.#messages.take();
  }

  send(message: unknown): void {
    this.#process.send(message);
  }

  /** Asks the child to exit, and waits until it has. */
  async release(): Promise<void> {
    this.#released = true;
    this.send("release");
    const killTimer = setTimeout(() => this.#process.kill("SIGKILL"), 5000);
    await this.#process.exited;
    clearTimeout(killTimer);
  }

  /** Rejects `childFailed` if the child exits early. */
  async #watch(): Promise<void> {
    const [code, stderr] = await Promise.all([this.#process.exited, new Response(this.#process.stderr).text()]);
    if (this.#released) return;
    const cause = this.#process.signalCode ?? `code ${code}`;
    failure.reject(new Error(`${this.name} exited with ${cause}\n${stderr}`.trimEnd()));
  }
}
