import { Code } from "../../native/code.ts";
import { Receive, type Transfer } from "../../native/receive.ts";
import type { Segment } from "../../native/segment.ts";
import type { WaitQueue } from "../wait/wait-queue.ts";

/** Receives a payload on a core thread. Returns the verified byte count, which is short if the peer failed. */
export async function download(
  segment: Segment,
  waits: WaitQueue,
  transfer: Transfer & { readonly offset: number },
  signal: AbortSignal,
): Promise<number> {
  const receive = new Receive(segment);
  let isBegun = false;
  let code: number | undefined;
  const look = () => {
    // If too many transfers are running, `begin` fails and the core wakes this store when one finishes.
    isBegun ||= receive.begin(transfer);
    if (isBegun) code = receive.poll();
    return code !== undefined;
  };
  try {
    await waits.until(look, { signal }, () => undefined);
  } finally {
    receive.end();
  }
  if (code === Code.SYSTEM) segment.check(code);
  return Math.max(transfer.offset, receive.bytes);
}
