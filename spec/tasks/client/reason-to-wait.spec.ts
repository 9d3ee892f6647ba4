import { expect, test } from "bun:test";
import type { StoreStats } from "../../../src/index.ts";
import { type NextCall, reasonToWait, type SentCalls } from "../../../src/tasks/client/reason-to-wait.ts";

/** Four calls of 50 bytes for two workers, in a store of 1,000 bytes. Their share is 250 bytes. */
const SENT: SentCalls = {
  calls: 4,
  maxCalls: 10,
  groups: Array(4).fill({ bytes: 50 }),
  openBytes: 10,
  concurrency: 2,
  widened: { bytes: 0, calls: 0 },
  stats: { capacity: 1000, used: 200 } as StoreStats,
};

test.each<[string, NextCall, Partial<SentCalls>, ReturnType<typeof reasonToWait>]>([
  ["fits the share", { bytes: 50 }, {}, undefined],
  ["exceeds the share", { bytes: 51 }, {}, "bytes"],
  ["exceeds the share, after a stall", { bytes: 51 }, { widened: { bytes: 400, calls: 8 } }, undefined],
  ["exceeds the share, but is exempt", { bytes: 51, isExempt: true }, {}, undefined],
  ["exceeds the share, but is alone", { bytes: 900 }, { groups: [], calls: 0 }, undefined],
  ["exceeds the store", { bytes: 1001 }, {}, undefined],
  ["is behind a deferred one", { bytes: 1, isExempt: true, isBehindOthers: true }, {}, "order"],
  ["exceeds the number of calls", { bytes: 1 }, { maxCalls: 4 }, "entries"],
  ["is large while the lock is stuck", { bytes: 50 }, { stats: undefined }, "lock"],
  ["is small while the lock is stuck", { bytes: 1 }, { stats: undefined }, undefined],
])("the reason to wait of a call that %s", (_, call, sent, reason) => {
  expect(reasonToWait(call, { ...SENT, ...sent })).toBe(reason);
});
