import { startInterval } from "../../base/clock.ts";
import type { Segment } from "../../native/segment.ts";
import { Send, type Upload } from "../../native/send.ts";
import { UPLOAD_PROGRESS_INTERVAL_MS } from "../timeouts.ts";
import type { WaitQueue } from "../wait/wait-queue.ts";

/** Sends a payload on a core thread; see `NodeAccess.upload`. */
export async function upload(
  segment: Segment,
  waits: WaitQueue,
  transfer: Upload,
  signal: AbortSignal,
  progress: (bytes: number) => void,
): Promise<boolean> {
  const send = new Send(segment);
  if (!send.begin(transfer)) return false;
  let code: number | undefined;
  let reported = transfer.offset;
  const look = () => {
    code = send.poll();
    if (send.bytes > reported) progress(send.bytes - reported);
    reported = Math.max(reported, send.bytes);
    return code !== undefined;
  };
  const timer = startInterval(look, UPLOAD_PROGRESS_INTERVAL_MS);
  try {
    await waits.until(look, { signal }, () => undefined);
  } finally {
    timer.cancel();
    send.end();
  }
  segment.check(code!);
  return true;
}
