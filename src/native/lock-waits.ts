/** How long this thread's calls wait for the lock of any store. */
import { symbols } from "./symbols.ts";

/** Runs `work` as a server would: its calls fail as soon as they find the lock stuck, instead of blocking. */
export function withBriefLockWaits<T>(work: () => T): T {
  return withLockWaits(1, work);
}

/** Undoes `withBriefLockWaits`, for work that isn't retried on a LockTimeoutError. */
export function withNormalLockWaits<T>(work: () => T): T {
  return withLockWaits(0, work);
}

function withLockWaits<T>(briefly: 0 | 1, work: () => T): T {
  const core = symbols();
  const before = core.plasmid_wait_briefly(briefly);
  try {
    return work();
  } finally {
    core.plasmid_wait_briefly(before);
  }
}
