/** Stops other processes at a chosen moment. These functions block, so that a test's pending work does not run meanwhile. */

import { readdirSync, readFileSync } from "node:fs";
import type { Store } from "../../src/index.ts";
import { Code } from "../../src/native/code.ts";
import { withBriefLockWaits } from "../../src/native/lock-waits.ts";
import { HANG_MS } from "./until.ts";

function isRunning(pid: number, thread: string): boolean {
  try {
    return !readFileSync(`/proc/${pid}/task/${thread}/status`, "utf8").includes("State:\tT");
  } catch {
    return false; // it has exited
  }
}

/** Stops and resumes a process until `isRightMoment` holds while all its threads are stopped. It then stays stopped. */
export function pauseWhen(pid: number, isRightMoment: () => boolean): void {
  for (const end = performance.now() + HANG_MS; performance.now() < end; Bun.sleepSync(1)) {
    process.kill(pid, "SIGSTOP");
    if (readdirSync(`/proc/${pid}/task`).some(thread => isRunning(pid, thread))) continue;
    if (isRightMoment()) return;
    process.kill(pid, "SIGCONT");
  }
  throw new Error(`process ${pid} was never stopped while this was true: ${isRightMoment}`);
}

/**
 * Stops a process at a moment when it does not hold the store's lock. A plain SIGSTOP is not enough for a test that goes
 * on using the store, because even an idle process takes the lock for housekeeping.
 */
export function pauseOutsideLock(pid: number, store: Store): void {
  const { core, at } = store.internals.segment;
  pauseWhen(pid, () => withBriefLockWaits(() => core.plasmid_test_hold_lock(at, 0)) !== Code.LOCK_TIMEOUT);
}
