import { now } from "../../base/clock.ts";
import { currentJob } from "../client/context.ts";
import type { FromWorker } from "../protocol/messages.ts";
import { OUTPUT_WINDOW_MS } from "../timeouts.ts";

/** Maximum characters forwarded per `OUTPUT_WINDOW_MS`. More would delay task messages. */
const MOST_LENGTH = 65_536;

export type LineListener = (lines: string, isError: boolean) => void;

/** Returns a listener that sends console output to the host, which relays it to the task's client. */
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
