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

  constructor({ stdout, stderr }: Bun.Subprocess<"ignore", "pipe", "pipe">) {
    for (const stream of [stdout, stderr]) void this.#collect(stream);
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
  async has(prefix: string, count = 1): Promise<void> {
    await until(() => this.lines(prefix).length >= count).catch(() => {
      throw new Error(`the process did not print "${prefix}" ${count} times:\n${this.text}`);
    });
  }
}
