import { expect, test } from "bun:test";
import { CallWindow } from "../../../src/tasks/client/call-window.ts";

/** Four calls of 50 bytes for two workers, in a store of 1,000 bytes. Their share is 250 bytes. */
const SENT = {
  calls: 4,
  maxCalls: 10,
  groups: Array(4).fill({ bytes: 50 }),
  openBytes: 10,
  concurrency: 2,
  widened: { bytes: 0, calls: 0 },
  stats: { capacity: 1000, used: 200 } as { capacity: number; used: number } | undefined,
};

test.each<[string, boolean, number, Partial<typeof SENT>]>([
  ["fits the share", true, 50, {}],
  ["exceeds the share", false, 51, {}],
  ["exceeds the share, after a stall", true, 51, { widened: { bytes: 400, calls: 8 } }],
  ["exceeds the share, but is alone", true, 900, { groups: [], calls: 0 }],
  ["exceeds the store", true, 1001, {}],
  ["exceeds the number of calls", false, 1, { maxCalls: 4 }],
  ["is large while the lock is stuck", false, 50, { stats: undefined }],
  ["is small while the lock is stuck", true, 1, { stats: undefined }],
])("a call that %s may be sent: %p", (_, fits, bytes, changes) => {
  const { stats, ...window } = { ...SENT, ...changes };
  expect(CallWindow.prototype.fits.call(window as never, bytes, stats)).toBe(fits);
});
