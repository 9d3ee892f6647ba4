import { readSync } from "node:fs";
import { race } from "../../base/async/race.ts";
import { attempt } from "../../base/attempt.ts";
import { STDERR, STDOUT, writeOutput } from "../../base/system/write-all.ts";
import { failure } from "../../native/failure.ts";
import { symbols } from "../../native/symbols.ts";
import { type DescriptorReader, readToEnd } from "../../runtime/process/subprocess.ts";
import { STDERR_DRAIN_TIMEOUT_MS } from "../timeouts.ts";
import { LineSplitter } from "./line-splitter.ts";

/** How much of a worker's stderr is included in the error that reports its death. */
const TAIL_LINES = 20;
const TAIL_LENGTH = 10_000;

/** More than a socket buffers, so that one read empties it. */
const FLUSH_BYTES = 2 ** 20;

/** In cluster mode, PM2 logs what passes through `process.stdout` and `process.stderr`. The descriptors are its daemon's. */
export const logsStreams: boolean = process.env.exec_mode === "cluster_mode";

const openRelays = new Set<OutputRelay>();

/** Copies the output that the event loop has not seen yet. A task's result can arrive before it. */
export function flushRelays(): void {
  for (const relay of openRelays) relay.flush();
}

export type OutputListener = (pid: number, stream: "stdout" | "stderr", lines: string[]) => void;

/**
 * Copies a child's output to a listener, or else to the same stream of this process, and retains its last lines. It has
 * its own sockets, because the pipes of a subprocess cannot be read synchronously.
 */
export class OutputRelay {
  /** The child's end. The spawn closes it. */
  readonly sink: number;
  readonly #source: number;
  readonly #stream: "stdout" | "stderr";
  readonly #lines: LineSplitter | undefined;
  readonly #reader: DescriptorReader;
  readonly #decoder = new TextDecoder();
  #tail = "";

  constructor(stream: "stdout" | "stderr", onLines?: (lines: string[]) => void) {
    this.#stream = stream;
    const ends = new Int32Array(2);
    const code = symbols().plasmid_output_pair(ends);
    if (code < 0) throw failure(code);
    this.#source = ends[0]!;
    this.sink = ends[1]!;
    this.#lines = onLines && new LineSplitter(onLines);
    this.#reader = readToEnd(
      this.#source,
      chunk => this.#write(chunk),
      () => {
        openRelays.delete(this);
        this.#lines?.flush();
      },
    );
    openRelays.add(this);
  }

  get tail(): string {
    return this.#tail.trimEnd().split("\n").slice(-TAIL_LINES).join("\n");
  }

  /** Copies the rest of the output of a child that has exited. */
  finish(): Promise<void> {
    // A detached subprocess may hold the socket open indefinitely.
    return race(this.#reader.ended, { timeoutMs: STDERR_DRAIN_TIMEOUT_MS, onTimeout: () => this.#reader.cancel() });
  }

  /** Copies what the child has written so far, without waiting for more. */
  flush(): void {
    if (!openRelays.has(this)) return;
    const buffer = Buffer.allocUnsafe(FLUSH_BYTES);
    // This throws EAGAIN if the socket is empty.
    attempt(() => this.#write(buffer.subarray(0, readSync(this.#source, buffer))));
    this.#lines?.flush();
  }

  #write(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    const text = this.#decoder.decode(chunk, { stream: true });
    if (this.#lines !== undefined) this.#lines.write(text);
    else if (logsStreams) process[this.#stream].write(text);
    // This blocks if the reader is slow, like the application's own console output.
    else writeOutput(this.#stream === "stdout" ? STDOUT : STDERR, chunk);
    this.#tail = (this.#tail + text).slice(-TAIL_LENGTH);
  }
}
