import type { Subprocess } from "bun";
import { race } from "../../base/race.ts";
import { STDERR, writeOutput } from "../../base/write-all.ts";
import { STDERR_DRAIN_TIMEOUT_MS } from "../timeouts.ts";

/** How much of a worker's stderr is included in the error that reports its death. */
const TAIL_LINES = 20;
const TAIL_LENGTH = 10_000;

/** Copies a child's stderr to that of this process, and retains its last lines. */
export class StderrRelay {
  /** Resolves once the child has exited and its output is copied. */
  readonly ended: Promise<void>;
  #tail = "";

  /** An application waits for a slow reader, as its console does. A server buffers, because it must keep serving. */
  constructor({ stderr, exited }: Subprocess<"ignore", "inherit", "pipe">, isServer: boolean) {
    const reader = stderr.getReader();
    const copying = this.#copy(reader, part => (isServer ? process.stderr.write(part) : writeOutput(STDERR, part)));
    // A detached subprocess may hold the pipe open, which would keep this process alive.
    this.ended = exited.then(() =>
      race(copying, { timeoutMs: STDERR_DRAIN_TIMEOUT_MS, onTimeout: () => reader.cancel() }),
    );
  }

  get tail(): string {
    return this.#tail.trimEnd().split("\n").slice(-TAIL_LINES).join("\n");
  }

  async #copy(reader: { read(): Promise<{ value?: Uint8Array }> }, write: (part: Uint8Array) => void): Promise<void> {
    const decoder = new TextDecoder();
    for (;;) {
      const { value } = await reader.read();
      if (value === undefined) return;
      write(value);
      this.#tail = (this.#tail + decoder.decode(value, { stream: true })).slice(-TAIL_LENGTH);
    }
  }
}
