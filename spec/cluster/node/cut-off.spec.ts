import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { DirectoryUnavailableError, NodeUnavailableError, ObjectLostError } from "../../../src/base/errors.ts";
import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { hasNamespaces } from "../../support/network.ts";
import { until } from "../../support/until.ts";
import {
  deathMs,
  evictUnreferenced,
  FAST_DEATH,
  failureOf,
  pinsOf,
  SMALL_STORE,
  TestCluster,
  type TestNode,
} from "../cluster.ts";

const timeouts = scaled(FAST_DEATH, DEFAULT_TIMEOUTS);
/** How long a store repeats the error of a failed fetch before it asks again. */
const FAILURE_MS = 250;

describe.skipIf(withoutDirectory)("a node that was partitioned until it was declared dead", () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await TestCluster.start(3, SMALL_STORE, { isSeparated: true, timeouts });
  }, 60_000);
  afterAll(() => cluster[Symbol.asyncDispose]());

  test("still has its own objects, and its references to other nodes become valid again", async () => {
    const [a, b] = cluster.nodes as [TestNode, TestNode];
    const own = b.store.put("own");
    const text = String(own);
    // The name keeps the object until the other node returns.
    const kept = String(a.store.put("kept", { name: "kept", pin: "name" }));
    const namePins = pinsOf(a, kept);
    const isPinnedForOthers = () => pinsOf(a, kept) > namePins;
    const there = b.store.parse(kept);
    await until(isPinnedForOthers);

    b.server.child.kill("SIGSTOP");
    const { error } = await failureOf(a.store.get(a.store.parse(text)));
    expect(error).toBeInstanceOf(ObjectLostError);
    expect((error as Error).message).toContain(`no other node has a copy (object ${text} in store`);
    const failedAt = performance.now();
    await until(() => !isPinnedForOthers() && performance.now() > failedAt + FAILURE_MS);
    b.server.child.kill("SIGCONT");

    await until(async () => (await a.connection.nodes()).length === 3);
    expect(await a.store.get(a.store.parse(text))).toBe("own");
    expect(await b.store.get(own)).toBe("own");
    await until(isPinnedForOthers);
    a.store.put("other", { name: "kept", replace: true });
    evictUnreferenced(a);
    expect(await b.store.get(there)).toBe("kept");
  }, 60_000);

  test.skipIf(!hasNamespaces())(
    "keeps working on its side of a split network, and joins again afterwards",
    async () => {
      await cluster.untilComplete();
      const [a, b, alone] = cluster.nodes as [TestNode, TestNode, TestNode];
      const textOf = (node: TestNode, value: string) => String(node.store.put(value, { pin: true }));
      const get = async (node: TestNode, text: string) => await node.store.get(node.store.parse(text));
      const publish = (node: TestNode, name: string, value: string) =>
        node.store.putAsync(value, { name, pin: true, anywhere: true });
      for (const name of ["kept", "contested"]) await publish(alone, name, "of the one");
      // The split finds open connections in both directions.
      const copy = alone.store.parse(textOf(a, "copy"));
      await alone.store.get(copy);
      await get(a, textOf(alone, "copy"));
      const [ofMany, ofOne] = [textOf(a, "of the many"), textOf(alone, "of the one")];

      cluster.network!.unplug(alone.host!);
      const [lost, unreached, unpublished] = await Promise.all([
        cluster.withinRenewals([a, b], deathMs(timeouts), () =>
          failureOf(until(async () => (await a.connection.nodes()).length === 2).then(() => get(a, ofOne))),
        ),
        failureOf(get(alone, ofMany)),
        failureOf(publish(alone, "late", "of the one")),
      ]);
      // Only the side with the directory can tell that the other has left.
      expect(lost.error).toBeInstanceOf(ObjectLostError);
      expect(unreached.error).toBeInstanceOf(NodeUnavailableError);
      expect(unpublished.error).toBeInstanceOf(DirectoryUnavailableError);
      expect(await get(b, ofMany)).toBe("of the many");
      expect(await alone.store.get([copy, alone.store.put(1)])).toEqual(["copy", 1]);
      await publish(b, "contested", "of the many");

      cluster.network!.plug(alone.host!);
      const arrives = (node: TestNode, text: string) =>
        until(async () => (await failureOf(get(node, text))).error === undefined);
      await Promise.all([arrives(a, ofOne), arrives(alone, ofMany)]);
      expect(await a.connection.get("kept", { anywhere: true })).toBe("of the one");
      expect(await a.connection.get("contested", { anywhere: true })).toBe("of the many");
    },
    60_000,
  );
});
