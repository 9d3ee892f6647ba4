import { renameSync, writeFileSync } from "node:fs";
import { until } from "./until.ts";

/** Replaces a file in one step, so that `bun --hot` never loads half of it. */
export function saveAtomically(path: string, text: string): void {
  writeFileSync(`${path}.new`, text);
  renameSync(`${path}.new`, path);
}

/** Collects what a running process prints. */
export class Transcript {
  text = "";
  /** Resolves when the process has closed both streams. */
  readonly ended: Promise<unknown>;

  constructor({ stdout, stderr }: Bun.Subprocess<"ignore", "pipe", "pipe">) {
    this.ended = Promise.all([this.#collect(stdout), this.#collect(stderr)]);
  }

  async #collect(stream: ReadableStream<Uint8Array<ArrayBuffer>>): Promise<void> {
    for await (const text of stream.pipeThrough(new TextDecoderStream())) this.text += text;
  }

  /** The complete lines that start with `prefix`. */
  lines(prefix: string): string[] {
    const lines = this.text.split("\n").slice(0, -1);
    return lines.filter(line => line.startsWith(prefix));
  }

  /** Waits until `count` lines start with `prefix`. */
  has(prefix: string, count = 1): Promise<void> {
    return this.until(() => this.lines(prefix).length >= count, `printed "${prefix}" ${count} times`);
  }

  /** Like the function `until`, but a failure shows the output. */
  async until(holds: () => boolean, what = `reached ${holds}`): Promise<void> {
    await until(holds).catch(() => {
      throw new Error(`the process has not ${what}:\n${this.text}`);
    });
  }
}
