import { describe, expect, test } from "bun:test";
import { DirectoryUnavailableError, NodeUnavailableError, ObjectLostError } from "../../src/errors.ts";
import { withoutDirectory } from "../support/directory.ts";
import { hasNamespaces } from "../support/network.ts";
import { BUSY_MS, failureOf, TestCluster, type TestNode, until } from "./cluster.ts";

describe.skipIf(withoutDirectory).concurrent("a node that was cut off until it counted as dead", () => {
  test("still has its own objects, and its references to other nodes become valid again", async () => {
    await using cluster = await TestCluster.start(2, undefined, { isSeparated: true });
    const [a, b] = cluster.nodes as [TestNode, TestNode];
    const own = b.store.put("own");
    const text = String(own);
    // The name keeps the object until the other node returns.
    const there = b.store.parse(String(a.store.put("kept", { name: "kept", pin: "name" })));
    await Bun.sleep(500);

    b.server.child.kill("SIGSTOP");
    const { error } = await failureOf(a.store.get(a.store.parse(text)));
    expect(error).toBeInstanceOf(ObjectLostError);
    expect((error as Error).message).toContain(`no other node has a copy (object ${text} in store`);
    await Bun.sleep(1500);
    b.server.child.kill("SIGCONT");

    await until(async () => (await a.connection.nodes()).length === 2);
    expect(await a.store.get(a.store.parse(text))).toBe("own");
    expect(await b.store.get(own)).toBe("own");
    await Bun.sleep(1000);
    a.store.put("other", { name: "kept", replace: true });
    Bun.gc(true);
    for (let i = 0; i < 80; i++) a.store.put(new Uint8Array(1_000_000));
    expect(await b.store.get(there)).toBe("kept");
  }, 30_000);

  test("serves its objects from the moment of its return, before the others' next renewal", async () => {
    await using cluster = await TestCluster.start(2);
    const [a, b] = cluster.nodes as [TestNode, TestNode];
    const texts = ["before", "after"].map(value => String(b.store.put(value, { pin: true })));
    b.server.child.kill("SIGSTOP");
    expect((await failureOf(a.store.get(a.store.parse(texts[0]!)))).error).toBeInstanceOf(ObjectLostError);
    b.server.child.kill("SIGCONT");
    await until(async () => (await cluster.directory.command("SCARD", "plasmid:main:nodes")) === 2);
    expect(await a.store.get(a.store.parse(texts[1]!))).toBe("after");
  }, 30_000);

  test.skipIf(!hasNamespaces())(
    "keeps working on its side of a split network, and joins again afterwards",
    async () => {
      await using cluster = await TestCluster.start(3, undefined, { isSeparated: true });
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
        failureOf(until(async () => (await a.connection.nodes()).length === 2).then(() => get(a, ofOne))),
        failureOf(get(alone, ofMany)),
        failureOf(publish(alone, "late", "of the one")),
      ]);
      // Only the side with the directory can tell that the other has left.
      expect(lost.error).toBeInstanceOf(ObjectLostError);
      expect(unreached.error).toBeInstanceOf(NodeUnavailableError);
      expect(unpublished.error).toBeInstanceOf(DirectoryUnavailableError);
      expect(lost.ms).toBeLessThan(5000 + BUSY_MS);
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
