import { now } from "../../base/clock.ts";
import { currentJob } from "../client/context.ts";
import type { FromWorker } from "../protocol/messages.ts";
import { OUTPUT_WINDOW_MS } from "../timeouts.ts";

/** The characters that a worker forwards in a period. More would delay the messages about tasks. */
const MOST_LENGTH = 65_536;

/** Takes lines that a task has written to the console. */
export type LineListener = (lines: string, isError: boolean) => void;

/** Sends lines to the host, which passes them to the program of their task. */
export function forwardLines(send: (message: FromWorker) => void): LineListener {
  let length = 0;
  let since = Number.NEGATIVE_INFINITY;
  return (lines, isError) => {
    const time = now();
    if (time - since >= OUTPUT_WINDOW_MS) [since, length] = [time, 0];
    if (length > MOST_LENGTH) return;
    length += lines.length;
    const notice = `(pid ${process.pid}) prints too much: see the output of the server\n`;
    const job = currentJob();
    const printed = length > MOST_LENGTH ? { printed: notice, isError: true } : { printed: lines, isError };
    send({ ...printed, ...(job !== undefined && { job }) });
  };
}
