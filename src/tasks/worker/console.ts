import { Console } from "node:console";
import { Writable } from "node:stream";
import { now } from "../../base/clock.ts";
import { isTerminal, STDERR, STDOUT, writeOutput } from "../../base/write-all.ts";
import { currentJob, taskContext } from "../client/context.ts";
import type { FromWorker } from "../protocol/messages.ts";
import { OUTPUT_WINDOW_MS } from "../timeouts.ts";
import { suppressReplayed } from "./replay.ts";

/** Returns false if the output was suppressed. */
function print(fd: number, output: string | Buffer): boolean {
  if (suppressReplayed(fd, output)) return false;
  writeOutput(fd, output);
  return true;
}

/**
 * Replaces Bun's buffered writers of standard output and error. They would lose output when the worker is stopped, and
 * make the pipe that it shares with the application non-blocking.
 */
export function writeSynchronously(): void {
  for (const [name, fd] of Object.entries({ stdout: STDOUT, stderr: STDERR })) {
    // Writes to a terminal are synchronous already.
    if (isTerminal(fd)) continue;
    const stream = new Writable({
      write(bytes: Buffer, _encoding, done) {
        print(fd, bytes);
        done();
      },
    });
    // All tasks share the stream, so none may close it.
    Object.assign(stream, { fd, destroy: () => stream });
    // Assign it, because `defineProperty` would create Bun's own stream first.
    Object.assign(process, { [name]: stream });
  }
  console.write = (...parts) => {
    const bytes = Buffer.concat(parts.map(part => Buffer.from(part as string)));
    print(STDOUT, bytes);
    return bytes.length;
  };
}

/** Patches `console` to prefix each line with the task and PID, because all workers share the same output. */
export function prefixConsole(onLines: LineListener): void {
  const prefixed = new Console(prefixingStream(STDOUT, onLines), prefixingStream(STDERR, onLines)) as unknown as Record<
    string,
    unknown
  >;
  for (const [name, method] of Object.entries(console)) {
    const own = prefixed[name];
    if (typeof method === "function" && typeof own === "function")
      Object.assign(console, { [name]: own.bind(prefixed) });
  }
}

function prefixingStream(fd: number, onLines: LineListener): Writable {
  return new Writable({
    decodeStrings: false,
    write(text: string, _encoding, done) {
      const context = taskContext();
      const name = context === undefined ? `(pid ${process.pid})` : `(${context.task}, pid ${process.pid})`;
      const lines = String(text).replace(/\n$/, "").split("\n");
      const prefixed = `${lines.map(line => `${name} ${line}`).join("\n")}\n`;
      if (print(fd, prefixed)) onLines(prefixed, fd === STDERR);
      done();
    },
  });
}

/** Maximum characters forwarded per `OUTPUT_WINDOW_MS`. More would delay task messages. */
const MAX_FORWARDED_LENGTH = 65_536;

export type LineListener = (lines: string, isError: boolean) => void;

/** Returns a listener that sends console output to the host, which relays it to the task's client. */
export function forwardLines(send: (message: FromWorker) => void): LineListener {
  let length = 0;
  let since = Number.NEGATIVE_INFINITY;
  return (lines, isError) => {
    const time = now();
    if (time - since >= OUTPUT_WINDOW_MS) [since, length] = [time, 0];
    if (length > MAX_FORWARDED_LENGTH) return;
    length += lines.length;
    const notice = `(pid ${process.pid}) prints too much: see the server's output\n`;
    const job = currentJob();
    const printed = length > MAX_FORWARDED_LENGTH ? { printed: notice, isError: true } : { printed: lines, isError };
    send({ ...printed, ...(job !== undefined && { job }) });
  };
}
