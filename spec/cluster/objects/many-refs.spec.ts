/** Many refs between nodes: what keeps their objects, also while the home has no server. */

import { describe, expect, test } from "bun:test";
import { ObjectRef } from "../../../src/object/ref.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { until } from "../../support/until.ts";
import { metricOf, PATIENT, pinsOf, TestCluster, type TestNode } from "../cluster.ts";

/** The number of a node's objects that other nodes need. */
const neededOn = (node: TestNode) => metricOf(node, "needed_objects");

function putPinned({ store }: TestNode, value: unknown): string {
  using ref = store.put(value, { pin: true });
  return String(ref);
}

function unpin({ store }: TestNode, text: string): void {
  using ref = store.parse(text);
  store.unpin(ref);
}

describe.skipIf(withoutDirectory)("objects that another node needs", () => {
  test("are all kept in a store without a free slot, also across a crash of its server", async () => {
    await using cluster = await TestCluster.start(2, ["--capacity", scaled("4MiB", "32MiB")]);
    const [home, other] = cluster.nodes as [TestNode, TestNode];
    const count = home.store.stats().maxObjects;
    const texts = Array.from({ length: count }, (_, i) => putPinned(home, i));
    const refs = texts.map(text => other.store.parse<number>(text));
    await until(async () => (await neededOn(home)) === count);
    for (const text of texts) unpin(home, text);
    expect(home.store.stats()).toMatchObject({ objects: count, evictable: 0 });
    await home.kill();
    expect(() => home.store.put("one more")).toThrow(expect.objectContaining({ code: "ERR_PLASMID_TABLE_FULL" }));
    await home.start();
    expect(await other.store.get(refs)).toEqual(texts.map((_, i) => i));
    for (const ref of refs) ref[Symbol.dispose]();
    await until(() => home.store.stats().objects === 0);
  }, 240_000);

  test("can be spilled", async () => {
    await using cluster = await TestCluster.start(1, ["--capacity", "32MiB"]);
    const [other] = cluster.nodes as [TestNode];
    const home = await cluster.add(["--capacity", "4MiB", "--spill", `${other.folder.path}/spill`]);
    const refs: ObjectRef<Uint8Array>[] = [];
    for (let round = 1; round <= 3; round++) {
      const texts = Array.from({ length: 8 }, () => putPinned(home, new Uint8Array(300_000).fill(round)));
      refs.push(...texts.map(text => other.store.parse<Uint8Array>(text)));
      await until(async () => (await neededOn(home)) === refs.length);
      for (const text of texts) unpin(home, text);
    }
    expect(home.store.stats().spilled).toBeGreaterThan(0);
    expect((await other.store.get(refs)).map(bytes => bytes.at(-1))).toEqual(refs.map((_, i) => 1 + (i >> 3)));
  }, 60_000);

  test("are released if no server returns", async () => {
    const timeouts = { ...PATIENT, peerPinMs: 1000 };
    await using cluster = await TestCluster.start(2, ["--capacity", "4MiB", "--restart-grace", "0"], { timeouts });
    const [home, other] = cluster.nodes as [TestNode, TestNode];
    const text = putPinned(home, "needed");
    using _ = other.store.parse(text);
    await until(() => pinsOf(home, text) === 2);
    unpin(home, text);
    // The pin for other nodes is not the program's to remove.
    expect(() => unpin(home, text)).toThrow(expect.objectContaining({ code: "ERR_PLASMID_NOT_PINNED" }));
    await home.kill();
    await until(() => pinsOf(home, text) === 0);
  }, 60_000);

  test("are freed by a node that has only just parsed the ref", async () => {
    await using cluster = await TestCluster.start(2, ["--capacity", "4MiB"]);
    const [home, other] = cluster.nodes as [TestNode, TestNode];
    const [held, dropped] = [putPinned(home, 1), putPinned(home, 2)];
    using ref = other.store.parse(held);
    other.store.free(ref);
    await until(() => !home.store.contains(ObjectRef.parse(held)));
    expect(home.store.contains(ObjectRef.parse(dropped))).toBe(true);
  }, 60_000);
});
