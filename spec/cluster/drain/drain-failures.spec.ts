/** Drains that are interrupted, or that run at the same time, lose nothing. */

import { describe, expect, test } from "bun:test";
import { isKeeper } from "../../../src/cluster/objects/names/name-keepers.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import {
  BRIEF_EXPORT,
  evictUnreferenced,
  exportBriefly,
  FAST_DEATH,
  PATIENT,
  TestCluster,
  type TestNode,
  untilOnlyOthersPin,
} from "../cluster.ts";
import { drainRequest, drainResult, retire } from "../drain.ts";

const MIB = 2 ** 20;
const COUNT = 12;

/** Three nodes. The first has objects that only the last needs, and a published name. The second has the most room. */
async function prepare(timeouts = FAST_DEATH) {
  await using onFailure = new AsyncDisposableStack();
  const cluster = onFailure.use(await TestCluster.start(1, ["--capacity", "32MiB"], { isProxied: true, timeouts }));
  await Promise.all([cluster.add(["--capacity", "64MiB"]), cluster.add(["--capacity", "32MiB"])]);
  await cluster.untilComplete();
  const [a, , c] = cluster.nodes as [TestNode, TestNode, TestNode];
  const texts = Array.from({ length: COUNT }, (_, i) => exportBriefly(a.store.put(new Uint8Array(1.5 * MIB).fill(i))));
  const refs = texts.map(text => c.store.parse<Uint8Array>(text));
  await a.store.putAsync(new Uint8Array(2 * MIB), { name: "name", pin: "name", anywhere: true });
  await untilOnlyOthersPin(a, ...texts);
  const check = async () => {
    for (const node of cluster.nodes) evictUnreferenced(node);
    for (const [i, ref] of refs.entries()) expect((await c.store.get(ref)).at(-1)).toBe(i);
    expect(await c.connection.get("name", { anywhere: true, timeout: 20_000 })).toHaveLength(2 * MIB);
  };
  onFailure.move();
  return { cluster, refs, check };
}

/** Starts a slow drain, and returns when some objects have moved and others are on their way. */
async function drainHalfway(node: TestNode): Promise<void> {
  node.proxy!.bytesPerSecond = 4 * MIB;
  await drainRequest(node, "POST");
  await until(async () => (await drainRequest(node, "GET")).movedObjects > 0);
  expect((await drainRequest(node, "GET")).remainingObjects).toBeGreaterThan(0);
}

function keepsName({ store }: TestNode): boolean {
  return store.objects().some(({ name }) => isKeeper(name));
}

const INTERRUPTIONS: Record<string, (draining: TestNode, adopting: TestNode) => Promise<unknown>> = {
  "the adopting node dies": (_, adopting) => adopting.kill(),
  "the adopting server is killed and restarted": (_, adopting) => adopting.kill().then(() => adopting.start()),
  "the draining server is killed and restarted": draining => draining.kill().then(() => draining.start()),
  "it is cancelled": draining => drainRequest(draining, "DELETE"),
};

describe.skipIf(withoutDirectory)("a drain loses nothing", () => {
  test.each(Object.keys(INTERRUPTIONS))(
    "if halfway %s",
    async what => {
      const { cluster, check } = await prepare();
      await using _ = cluster;
      const [a, b] = cluster.nodes as [TestNode, TestNode];
      await drainHalfway(a);
      await INTERRUPTIONS[what]!(a, b);
      a.proxy!.bytesPerSecond = Number.POSITIVE_INFINITY;
      await retire(a);
      await check();
    },
    120_000,
  );

  test("if a server is killed after adopting a name, before the node that needs the objects reaches it", async () => {
    const { cluster, refs, check } = await prepare(PATIENT);
    await using _ = cluster;
    const [a, b, c] = cluster.nodes as [TestNode, TestNode, TestNode];
    using original = a.store.find("name")!;
    const named = c.store.parse(original.export(BRIEF_EXPORT));
    a.proxy!.bytesPerSecond = MIB / 4;
    await drainRequest(a, "POST");
    await until(() => b.store.stats().used > MIB);
    c.server.child.kill("SIGSTOP");
    a.proxy!.bytesPerSecond = Number.POSITIVE_INFINITY;
    await until(() => keepsName(b));
    await b.kill();
    c.server.child.kill("SIGCONT");
    await until(() => [named, ...refs].every(ref => c.store.internals.originOf(ref)!.isHere));
    await until(() => keepsName(c));
    named[Symbol.dispose]();
    await b.start();
    await retire(a);
    // Both are homes of its object now, so a later round may have moved the name back.
    expect(keepsName(b) || keepsName(c)).toBe(true);
    await check();
  }, 120_000);

  test("if it starts again while the only target, which has no room for them twice, is receiving its objects", async () => {
    const { cluster, check } = await prepare();
    await using _ = cluster;
    const [a, b, c] = cluster.nodes as [TestNode, TestNode, TestNode];
    await retire(b);
    a.proxy!.bytesPerSecond = MIB / 4;
    await drainRequest(a, "POST");
    await until(() => c.store.stats().used > 13 * MIB);
    await drainRequest(a, "DELETE");
    await drainRequest(a, "POST");
    await until(async () => (await drainRequest(a, "GET")).remainingObjects > 0);
    a.proxy!.bytesPerSecond = Number.POSITIVE_INFINITY;
    expect(await drainResult(a)).toMatchObject({ state: "drained" });
    await a.stop();
    await check();
  }, 120_000);

  test("if its target is drained at the same time", async () => {
    const { cluster, check } = await prepare();
    await using _ = cluster;
    const [a, b] = cluster.nodes as [TestNode, TestNode];
    await drainHalfway(a);
    await drainRequest(b, "POST");
    a.proxy!.bytesPerSecond = Number.POSITIVE_INFINITY;
    const finish = async (node: TestNode) => {
      expect(await drainResult(node)).toMatchObject({ state: "drained" });
      await node.kill();
    };
    await Promise.all([finish(a), finish(b)]);
    await check();
  }, 120_000);
});
