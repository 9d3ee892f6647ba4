import { readSync } from "node:fs";
import { race } from "../../base/race.ts";
import { STDERR, writeOutput } from "../../base/write-all.ts";
import { failure } from "../../native/failure.ts";
import { symbols } from "../../native/symbols.ts";
import { type DescriptorReader, readToEnd } from "../../runtime/subprocess.ts";
import { STDERR_DRAIN_TIMEOUT_MS } from "../timeouts.ts";

/** How much of a worker's stderr is included in the error that reports its death. */
const TAIL_LINES = 20;
const TAIL_LENGTH = 10_000;

/** More than a socket buffers, so that one read empties it. */
const FLUSH_BYTES = 2 ** 20;

const openRelays = new Set<StderrRelay>();

/** Copies the output that the event loop has not seen yet. A task's result can arrive before it. */
export function flushRelays(): void {
  for (const relay of openRelays) relay.flush();
}

/**
 * Copies a child's stderr to that of this process, and retains its last lines. It has its own sockets, because the pipes
 * of a subprocess cannot be read synchronously.
 */
export class StderrRelay {
  /** The child's stderr. The spawn closes it. */
  readonly sink: number;
  readonly #source: number;
  readonly #isServer: boolean;
  readonly #reader: DescriptorReader;
  readonly #decoder = new TextDecoder();
  #tail = "";

  constructor(isServer: boolean) {
    const ends = new Int32Array(2);
    const code = symbols().plasmid_output_pair(ends);
    if (code < 0) throw failure(code);
    this.#source = ends[0]!;
    this.sink = ends[1]!;
    this.#isServer = isServer;
    this.#reader = readToEnd(
      this.#source,
      part => this.#write(part),
      () => openRelays.delete(this),
    );
    openRelays.add(this);
  }

  get tail(): string {
    return this.#tail.trimEnd().split("\n").slice(-TAIL_LINES).join("\n");
  }

  /** Copies the rest of the output of a child that has exited. */
  finish(): Promise<void> {
    // A detached subprocess may hold the socket open, which would keep this process alive.
    return race(this.#reader.ended, { timeoutMs: STDERR_DRAIN_TIMEOUT_MS, onTimeout: () => this.#reader.cancel() });
  }

  /** Copies what the child has written so far, without waiting for more. */
  flush(): void {
    if (!openRelays.has(this)) return;
    const buffer = Buffer.allocUnsafe(FLUSH_BYTES);
    try {
      this.#write(buffer.subarray(0, readSync(this.#source, buffer)));
    } catch {
      // EAGAIN: the socket is empty.
    }
  }

  #write(part: Uint8Array): void {
    if (part.length === 0) return;
    // An application waits for a slow reader, as its console does. A server buffers, because it must keep serving.
    if (this.#isServer) process.stderr.write(part);
    else writeOutput(STDERR, part);
    this.#tail = (this.#tail + this.#decoder.decode(part, { stream: true })).slice(-TAIL_LENGTH);
  }
}
