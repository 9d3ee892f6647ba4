import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { FreedError, NodeUnavailableError } from "../../../src/base/errors.ts";
import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { until } from "../../support/until.ts";
import { evictUnreferenced, failureOf, PATIENT, pinsOf, SMALL_STORE, TestCluster, type TestNode } from "../cluster.ts";

const timeouts = scaled(
  { ...PATIENT, fetchAnswerMs: 1000, maxFetchSilenceMs: 2000 },
  { ...DEFAULT_TIMEOUTS, maxFetchSilenceMs: 5000 },
);

describe.skipIf(withoutDirectory)("nodes that cannot reach each other", () => {
  let cluster: TestCluster;
  let a: TestNode;
  let b: TestNode;
  beforeAll(async () => {
    cluster = await TestCluster.start(2, SMALL_STORE, { isProxied: true, isSeparated: true, timeouts });
    [a, b] = cluster.nodes as [TestNode, TestNode];
  }, 60_000);
  afterAll(() => cluster[Symbol.asyncDispose]());
  afterEach(() => {
    for (const { proxy } of cluster.nodes) proxy!.free();
  });

  for (const [name, cut] of [
    ["requests", { replies: false }],
    ["replies", { requests: false }],
    ["requests and replies", {}],
  ] as const) {
    test(`keep working and reconnect afterwards: ${name} of one node are lost`, async () => {
      const [first, second] = [a.store.put("first"), a.store.put("second", { pin: true })];
      const held = b.store.parse(String(first));
      const original = b.store.put("back");
      const back = a.store.parse(String(original));
      await until(() => pinsOf(a, String(first)) === 1 && pinsOf(b, String(original)) === 1);
      original[Symbol.dispose]();
      a.proxy!.hold(cut);
      const text = String(second);
      const { error } = await cluster.withinRenewals([b], timeouts.maxFetchSilenceMs, () =>
        failureOf(b.store.get(b.store.parse(text))),
      );
      expect(error).toBeInstanceOf(NodeUnavailableError);
      // The other direction still works, and so does each store.
      expect(await a.store.get(back)).toBe("back");
      expect(await b.store.get(b.store.put(1))).toBe(1);
      const freed = a.store.put("freed", { pin: true });
      const late = b.store.parse(String(freed));
      a.store.free(freed);

      a.proxy!.free();
      await cluster.withinRenewals([a, b], 1000, () =>
        until(() =>
          b.store.get(b.store.parse(text)).then(
            value => value === "second",
            () => false,
          ),
        ),
      );
      evictUnreferenced(a);
      expect(await b.store.get(held)).toBe("first");
      expect((await failureOf(b.store.get(late))).error).toBeInstanceOf(FreedError);
    }, 60_000);
  }

  test("learn about freed objects as soon as they can reach each other again", async () => {
    const ref = a.store.put("freed", { pin: true });
    const there = b.store.parse(String(ref));
    await b.store.get(there);
    // The home notifies only nodes that have reported their refs, which adds a second pin.
    await until(() => pinsOf(a, String(ref)) === 2);
    b.proxy!.isRefusing = true;
    b.proxy!.reset();
    a.store.free(ref);
    await until(() => b.proxy!.refused >= 3);
    expect(b.store.contains(there)).toBe(true);
    b.proxy!.free();
    await cluster.withinRenewals([a, b], 1000, () => until(() => !b.store.contains(there)));
  }, 60_000);
});
