import { TimedOutError } from "../../base/errors.ts";
import type { Store } from "../../store/store.ts";
import type { FromWorker } from "../protocol/messages.ts";
import { BLOCKED_REPORT_DELAY_MS } from "../timeouts.ts";

type GetSync = (target: never, options?: { timeoutMs?: number }) => unknown;

/**
 * Patches `store.getSync` to notify the host when it blocks. The host then starts another worker, because the awaited
 * result may belong to a task that is still queued. `flush` sends any batched messages first.
 */
export function reportBlocking(store: Store, send: (message: FromWorker) => void, flush: () => void): void {
  const getSync = store.getSync.bind(store) as GetSync;
  store.getSync = ((target, options = {}) => {
    const { timeoutMs = Number.POSITIVE_INFINITY } = options;
    try {
      return getSync(target, { timeoutMs: Math.min(timeoutMs, BLOCKED_REPORT_DELAY_MS) });
    } catch (error) {
      if (!(error instanceof TimedOutError) || timeoutMs <= BLOCKED_REPORT_DELAY_MS) throw error;
    }
    flush();
    send({ isBlocked: true });
    try {
      return getSync(target, Number.isFinite(timeoutMs) ? { timeoutMs: timeoutMs - BLOCKED_REPORT_DELAY_MS } : {});
    } finally {
      send({ isBlocked: false });
    }
  }) as GetSync as Store["getSync"];
}
