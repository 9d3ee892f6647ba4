import { Console } from "node:console";
import { Writable } from "node:stream";
import { now } from "../../base/clock.ts";
import { currentJob, taskContext } from "../client/context.ts";
import type { FromWorker } from "../protocol/messages.ts";
import { OUTPUT_WINDOW_MS } from "../timeouts.ts";

/** Patches `console` to prefix each line with the task and PID, because all workers share the same output. */
export function prefixConsole(onLines: LineListener): void {
  const prefixed = new Console(
    prefixingStream(process.stdout, onLines),
    prefixingStream(process.stderr, onLines),
  ) as unknown as Record<string, unknown>;
  for (const [name, method] of Object.entries(console)) {
    const own = prefixed[name];
    if (typeof method === "function" && typeof own === "function")
      Object.assign(console, { [name]: own.bind(prefixed) });
  }
}

function prefixingStream(file: NodeJS.WriteStream, onLines: LineListener): Writable {
  // Ignore write errors such as EPIPE, as Bun's own console does.
  if (file.listenerCount("error") === 0) file.on("error", () => undefined);
  return new Writable({
    decodeStrings: false,
    write(text: string, _encoding, done) {
      const context = taskContext();
      const name = context === undefined ? `(pid ${process.pid})` : `(${context.task}, pid ${process.pid})`;
      const lines = String(text).replace(/\n$/, "").split("\n");
      const prefixed = `${lines.map(line => `${name} ${line}`).join("\n")}\n`;
      file.write(prefixed);
      onLines(prefixed, file === process.stderr);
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
