/** A node whose server is restarted, by SIGTERM or after a crash, loses nothing. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { MIN_INHERITED_PIN_MS } from "../../../src/cluster/timeouts.ts";
import { AbortedError, NodeUnavailableError, ObjectLostError, Store, TimedOutError } from "../../../src/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import {
  deathMs,
  evictUnreferenced,
  exportBriefly,
  FAST_DEATH,
  failureOf,
  PATIENT,
  SMALL_STORE,
  TestCluster,
  type TestNode,
  untilOnlyOthersPin,
} from "../cluster.ts";

const MIB = 2 ** 20;
const timeouts = { ...FAST_DEATH, fetchSilenceMs: 2000 };

let cluster: TestCluster;
let a: TestNode;
let b: TestNode;
beforeAll(async () => {
  if (withoutDirectory) return;
  cluster = await TestCluster.start(2, SMALL_STORE, { isProxied: true, timeouts });
  [a, b] = cluster.nodes as [TestNode, TestNode];
}, 60_000);
afterAll(() => cluster?.[Symbol.asyncDispose]());

/** Adds a node that `b` lists. */
async function addNode(...options: string[]): Promise<TestNode> {
  const node = await cluster.add([...SMALL_STORE, ...options]);
  const { id } = (await node.connection.nodes())[0]!;
  await until(async () => (await b.connection.nodes()).some(other => other.id === id));
  return node;
}

describe.skipIf(withoutDirectory)("a node that is stopped with SIGTERM", () => {
  test("is awaited for longer than a dead one, and keeps its objects, refs and names", async () => {
    const [ofA, ofB] = [exportBriefly(a.store.put("of a")), exportBriefly(b.store.put("of b"))];
    const [onB, onA] = [b.store.parse(ofA), a.store.parse(ofB)];
    const named = await a.store.putAsync("named", { name: "name", pin: "name", anywhere: true });
    const later = String(b.store.put("later", { pin: true }));
    await Promise.all([untilOnlyOthersPin(a, ofA), untilOnlyOthersPin(b, ofB)]);
    await a.stop();

    const gets = Promise.all([
      b.store.get(onB),
      b.connection.get("name", { anywhere: true }),
      a.store.get(onA),
      a.store.get(a.store.parse(later)),
    ]);
    await expect(a.store.get(onA, { signal: AbortSignal.timeout(10) })).rejects.toThrow(AbortedError);
    await expect(b.store.get(onB, { timeout: deathMs(timeouts) })).rejects.toThrow(TimedOutError);
    evictUnreferenced(a);
    evictUnreferenced(b);
    await a.start();
    expect(await gets).toEqual(["of a", "named", "of b", "later"]);

    a.store.free(named);
    await until(async () => (await b.server.fetch("/v1/cluster/names/name")).status === 404);
  }, 60_000);

  test.each(["sender", "receiver"])(
    "does not fail a transfer of which it is the %s",
    async role => {
      const value = crypto.getRandomValues(new Uint8Array(6 * MIB));
      using ref = a.store.put(value);
      const before = a.proxy!.passed;
      a.proxy!.heldFrom = 2 * MIB;
      const arriving = b.store.get(b.store.parse<Uint8Array>(String(ref)));
      await until(() => a.proxy!.passed - before >= 2 * MIB);
      const node = role === "sender" ? a : b;
      const stopped = node.stop();
      await node.server.logged("stopping");
      a.proxy!.mostBytes = 2 * MIB;
      a.proxy!.isRefusing = role === "sender";
      a.proxy!.reset();
      await stopped;
      a.proxy!.heldFrom = a.proxy!.mostBytes = Number.POSITIVE_INFINITY;
      a.proxy!.free();
      await node.start();
      expect(Buffer.compare(await arriving, value)).toBe(0);
      a.store.free(ref);
    },
    60_000,
  );

  test("does not delay an object of which a third node has a copy, however small", async () => {
    const node = await addNode();
    const text = String(node.store.put("small", { pin: true }));
    const copy = b.store.parse(text);
    await b.store.get(copy);
    await node.stop();
    expect(await a.store.get(a.store.parse(text))).toBe("small");
    await node.start();
  }, 60_000);

  test("is given up after its grace period, and the same refs work again when it returns", async () => {
    const node = await addNode("--restart-grace", "1");
    const there = b.store.parse(String(node.store.put("returns", { pin: true })));
    const here = node.store.parse(String(b.store.put("of b", { pin: true })));
    await node.stop();
    const [remote, local] = await Promise.all([failureOf(b.store.get(there)), failureOf(node.store.get(here))]);
    expect(remote.error).toBeInstanceOf(ObjectLostError);
    expect(local.error).toBeInstanceOf(NodeUnavailableError);
    expect((await b.store.wait([there])).ready).toEqual([there]);
    await node.start();
    await until(async () => (await b.store.get(there).catch(() => undefined)) === "returns");
    expect(await node.store.get(here)).toBe("of b");
  }, 60_000);

  test("is given up at once if it returns with a new store, which can take its names", async () => {
    const node = await addNode("--restart-grace", "1h");
    const ref = await node.store.putAsync("old", { name: "replaced", pin: "name", anywhere: true });
    const there = b.store.parse(String(ref));
    await node.stop();
    const waiting = failureOf(b.store.get(there));
    node.connection.close();
    Store.destroy("main", { directory: node.folder.path });
    await node.start();
    await node.connect();
    expect((await waiting).error).toBeInstanceOf(ObjectLostError);
    await node.store.putAsync("new", { name: "replaced", pin: "name", anywhere: true });
    expect(await b.connection.get("replaced", { anywhere: true })).toBe("new");
  }, 60_000);

  test("leaves for good if its store ends with the server", async () => {
    const node = await addNode("--restart-grace", "1h");
    await node.stop();
    node.connection.close();
    const directory = node.folder.path;
    Store.destroy("main", { directory });
    const store = Store.open("main", { directory, capacity: "16MiB", lifetime: "last-close" });
    await node.start();
    const there = b.store.parse(String(store.put("temporary", { pin: true })));
    store.close();
    await node.stop();
    await expect(b.store.get(there)).rejects.toThrow(ObjectLostError);
  }, 60_000);
});

test.skipIf(withoutDirectory)(
  "a crash within the node timeout, and a restart of the directory, lose no object, ref or name",
  async () => {
    await using patient = await TestCluster.start(2, SMALL_STORE, {
      timeouts: PATIENT,
    });
    const [home, reader] = patient.nodes as [TestNode, TestNode];
    const texts = ["crash", "directory"].map(value => exportBriefly(home.store.put(value)));
    const refs = texts.map(text => reader.store.parse(text));
    await home.store.putAsync("named", { name: "name", pin: "name", anywhere: true });
    await untilOnlyOthersPin(home, ...texts);

    await home.kill();
    const waiting = reader.store.get(refs[0]!);
    await expect(reader.store.get(refs[0]!, { timeout: 500 })).rejects.toThrow(TimedOutError);
    evictUnreferenced(home);
    await home.start();
    expect(await waiting).toBe("crash");

    await patient.directory.kill();
    await patient.directory.start();
    evictUnreferenced(home);
    expect(await reader.store.get(refs[1]!)).toBe("directory");
    await until(async () => (await reader.server.fetch("/v1/cluster/names/name")).ok);
  },
  60_000,
);

test.skipIf(withoutDirectory)(
  "the first node to return to an empty directory keeps what the others need",
  async () => {
    await using own = await TestCluster.start(2, SMALL_STORE);
    const [home, reader] = own.nodes as [TestNode, TestNode];
    const text = exportBriefly(home.store.put("needed"));
    const held = reader.store.parse(text);
    await untilOnlyOthersPin(home, text);
    await Promise.all([home.stop(), reader.stop()]);
    await own.directory.command("FLUSHALL");
    await home.start();
    await Bun.sleep(MIN_INHERITED_PIN_MS + 1000);
    evictUnreferenced(home);
    await reader.start();
    expect(await reader.store.get(held)).toBe("needed");
  },
  60_000,
);
