import { watchBlocking } from "../../store/wait/thread-waits.ts";
import type { FromWorker } from "../protocol/messages.ts";
import { BLOCKED_REPORT_DELAY_MS } from "../timeouts.ts";

/**
 * Notifies the host while `getSync` blocks this thread, on any store. The host then starts another worker, because the
 * awaited object may come from a task that is still queued. `flush` sends any batched messages first.
 */
export function reportBlocking(send: (message: FromWorker) => void, flush: () => void): void {
  watchBlocking({
    delayMs: BLOCKED_REPORT_DELAY_MS,
    onChange(isBlocked) {
      if (isBlocked) flush();
      send({ isBlocked });
    },
  });
}
