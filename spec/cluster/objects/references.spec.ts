import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { FreedError } from "../../../src/base/errors.ts";
import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import { LinkClient } from "../../../src/cluster/link/link-client.ts";
import { KEY_SPARE_MS } from "../../../src/cluster/timeouts.ts";
import { ObjectRef } from "../../../src/object/ref.ts";
import { toRefList } from "../../../src/store/remote/remote-refs.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { until } from "../../support/until.ts";
import {
  deathMs,
  evictUnreferenced,
  exportBriefly,
  FAST_DEATH,
  failureOf,
  pinsOf,
  SECRET,
  SMALL_STORE,
  TestCluster,
  type TestNode,
  untilOnlyOthersPin,
} from "../cluster.ts";
import { prefixOf } from "../renewals.ts";

const timeouts = scaled(FAST_DEATH, DEFAULT_TIMEOUTS);

describe.skipIf(withoutDirectory)("references between nodes", () => {
  let cluster: TestCluster;
  let a: TestNode;
  let b: TestNode;
  let c: TestNode;
  beforeAll(async () => {
    cluster = await TestCluster.start(3, SMALL_STORE, { timeouts });
    [a, b, c] = cluster.nodes as [TestNode, TestNode, TestNode];
  }, 60_000);
  afterAll(() => cluster[Symbol.asyncDispose]());

  /** Returns whether the object is still in its home store. The text itself does not keep the object alive. */
  const lives = (node: TestNode, text: string) => node.store.internals.node.states([ObjectRef.parse(text)])[0] === 0;
  const untilEvicted = async (node: TestNode, text: string) => {
    await until(() => !lives(node, text) || pinsOf(node, text) === 0);
    await until(() => {
      evictUnreferenced(node);
      return !lives(node, text);
    });
  };

  test("a container, a pin and an export of another node each keep an object alive", async () => {
    // These functions must not hold a ref themselves.
    const keepers: [keep: (text: string) => void, release: (text: string) => void][] = [
      [text => b.store.put({ ref: b.store.parse(text) }, { name: "box", pin: true }), () => b.store.free("box")],
      [text => b.store.pin(b.store.parse(text)), text => b.store.unpin(b.store.parse(text))],
      [text => b.store.parse(text).export({ ttl: 3000 }), () => undefined],
    ];
    for (const [keep, release] of keepers) {
      const text = exportBriefly(a.store.put(new Uint8Array(1000).fill(9)));
      keep(text);
      Bun.gc(true);
      await untilOnlyOthersPin(a, text);
      evictUnreferenced(a);
      expect(lives(a, text)).toBe(true);
      release(text);
      Bun.gc(true);
      await untilEvicted(a, text);
    }
  }, 60_000);

  test("an object freed on any node is freed on all nodes within a second", async () => {
    for (const from of [a, b, c]) {
      const ref = a.store.put([1], { pin: true });
      const refs = cluster.nodes.map(node => node.store.parse(String(ref)));
      await Promise.all(refs.map((there, i) => cluster.nodes[i]!.store.get(there)));
      await Bun.sleep(300);
      await cluster.withinRenewals(cluster.nodes, 1000, async () => {
        from.store.free(refs[cluster.nodes.indexOf(from)]!);
        for (const [i, { store }] of cluster.nodes.entries()) await until(() => !store.contains(refs[i]!));
      });
      for (const [i, { store }] of cluster.nodes.entries())
        await expect(store.get(refs[i]!)).rejects.toThrow(FreedError);
    }
  }, 60_000);

  test("a free reaches the object's home even if the ref is parsed and released in the same instant", async () => {
    const text = String(a.store.put("pinned", { pin: true }));
    {
      using ref = b.store.parse(text);
      b.store.free(ref);
    }
    await until(() => !lives(a, text));
  });

  test("a value can be fetched after an object that it refers to was freed", async () => {
    const leaf = a.store.put("leaf", { pin: true });
    const box = a.store.put({ leaf, more: a.store.put("more") }, { pin: true });
    const there = b.store.parse(String(leaf));
    await b.store.get(there);
    a.store.free(leaf);
    await until(() => !b.store.contains(there));
    const value = await b.store.get(b.store.parse<{ leaf: ObjectRef; more: ObjectRef }>(String(box)));
    expect(await b.store.get(value.more)).toBe("more");
    expect((await failureOf(b.store.get(value.leaf))).error).toBeInstanceOf(FreedError);
    expect(await a.store.get(box)).toHaveProperty("leaf");
  });

  test("a node that the directory does not list loses its references when it falls silent", async () => {
    const [home] = await a.connection.nodes();
    using link = new LinkClient(home!.address, { node: "00000000000000aa", secret: SECRET, peer: home!.id });
    const ref = a.store.put("kept");
    const pins = () => a.store.holders(ref).filter(({ kind }) => kind === "pin").length;
    await link.send("/v1/cluster/objects", { refs: toRefList([ref]), at: 1 });
    expect(pins()).toBe(1);
    await until(() => pins() === 0);
  }, 60_000);

  test("an object passed on between nodes survives the death of the node in the middle", async () => {
    const direct = exportBriefly(a.store.put("direct"));
    const inside = exportBriefly(a.store.put("inside"));
    // Only the node in the middle needs this one, so its pin shows when the home has dropped that node's references.
    const witness = exportBriefly(a.store.put("witness"));
    const kept = (() => {
      b.store.pin(b.store.parse(witness));
      const box = b.store.put({ list: [b.store.parse(inside)] }, { pin: true });
      return [b.store.parse(direct).export({ ttl: 2000 }), String(box)] as const;
    })();
    await untilOnlyOthersPin(a, direct, inside, witness);
    const there = c.store.parse(kept[0]!.split("!")[0]!);
    const box = await c.store.get(c.store.parse<{ list: ObjectRef[] }>(kept[1]!));
    await b.kill();
    b.store.close();
    // The node counts as dead, and objects that only it needed are gone.
    await cluster.withinRenewals([a, c], deathMs(timeouts), async () => {
      await until(async () => (await a.connection.nodes()).length === 2);
      await until(() => pinsOf(a, witness) === 0);
    });
    evictUnreferenced(a);
    expect(await c.store.get(there)).toBe("direct");
    expect(await c.store.get(box.list[0]!)).toBe("inside");
  }, 60_000);

  test("an object that only a killed node needed is freed soon after its node timeout", async () => {
    const text = exportBriefly(a.store.put(new Uint8Array(1000)));
    const there = c.store.parse(text);
    await untilOnlyOthersPin(a, text);
    evictUnreferenced(a);
    expect(lives(a, text)).toBe(true);
    // On a busy machine a renewal can be late, which would shorten the time until the entry expires.
    const { nodeLifeMs, renewalMs, nodeGoneMs } = timeouts;
    const key = `${prefixOf("main")}lease:${(await c.connection.nodes())[0]!.id}`;
    let start = 0;
    await until(async () => {
      start = performance.now();
      return ((await cluster.directory.command("PTTL", key)) as number) >= KEY_SPARE_MS + nodeLifeMs - renewalMs;
    });
    await c.kill();
    await cluster.withinRenewals([a], deathMs(timeouts), () => untilEvicted(a, text));
    expect(performance.now() - start).toBeGreaterThan(nodeLifeMs - renewalMs + nodeGoneMs - 100);
    expect(String(there)).toBe(text.split("!")[0]!);
  }, 60_000);
});
