import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { DirectoryUnavailableError } from "../../../src/base/errors.ts";
import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { until } from "../../support/until.ts";
import {
  BUSY_MS,
  deathMs,
  evictUnreferenced,
  exportBriefly,
  FAST_DEATH,
  failureOf,
  SMALL_STORE,
  TestCluster,
  type TestNode,
  untilOnlyOthersPin,
} from "../cluster.ts";

const timeouts = scaled(FAST_DEATH, DEFAULT_TIMEOUTS);

describe.skipIf(withoutDirectory)("the nodes of a cluster", () => {
  let cluster: TestCluster;
  let a: TestNode;
  let b: TestNode;
  beforeAll(async () => {
    cluster = await TestCluster.start(2, SMALL_STORE, { isSeparated: true, timeouts });
    [a, b] = cluster.nodes as [TestNode, TestNode];
  }, 60_000);
  afterAll(() => cluster[Symbol.asyncDispose]());

  /** Fetches objects, and expects an error from the calls that need the directory. */
  async function expectWork(): Promise<void> {
    const large = a.store.put(new Uint8Array(3_000_000).fill(1), { pin: true });
    for (const ref of [a.store.put("small", { pin: true }), large]) {
      const { error, ms } = await failureOf(b.store.get(b.store.parse(String(ref))));
      expect(error).toBeUndefined();
      expect(ms).toBeLessThan(500 + BUSY_MS);
    }
    const calls = [
      () => b.connection.get("none", { anywhere: true }),
      () => b.store.putAsync(1, { name: "late", replace: true, anywhere: true }),
      () => b.connection.locations(large),
    ];
    for (const { error, ms } of await Promise.all(calls.map(call => failureOf(call())))) {
      expect(error).toBeInstanceOf(DirectoryUnavailableError);
      expect(ms).toBeLessThan(2000 + BUSY_MS);
    }
    a.store.free(large);
  }

  test("keep working while the directory is frozen", async () => {
    cluster.directory.freeze();
    try {
      await expectWork();
      // This is longer than an entry lives, but no node considers the others dead.
      await Bun.sleep(timeouts.nodeLifeMs);
      await expectWork();
      expect(await b.connection.nodes()).toHaveLength(2);
    } finally {
      cluster.directory.resume();
    }
    const ref = a.store.put(1);
    for (const { connection } of [a, b]) {
      const ms = await until(async () => (await failureOf(connection.locations(ref))).error === undefined);
      expect(ms).toBeLessThan(1000 + BUSY_MS);
    }
  }, 60_000);

  test("keep working while the directory is down, and are registered within a second of its restart", async () => {
    await a.store.putAsync("found", { name: "kept", pin: true, anywhere: true });
    const text = exportBriefly(a.store.put("held"));
    const held = b.store.parse(text);
    await cluster.directory.kill();
    await untilOnlyOthersPin(a, text);
    await expectWork();
    const { error } = await failureOf(cluster.add(SMALL_STORE));
    expect(String(error)).toMatch(/The directory .* cannot be reached/);
    // A new server finds that out before it opens its store.
    expect(readdirSync(cluster.nodes.at(-1)!.folder.path)).toEqual(["tokens"]);

    await cluster.directory.start();
    const start = performance.now();
    await until(async () => {
      const ids = (await cluster.directory.command("KEYS", "plasmid:*:node:*")) as string[];
      return ids.length === 2;
    });
    expect(performance.now() - start).toBeLessThan(1000 + BUSY_MS);
    await until(async () => (await failureOf(b.connection.get("kept", { anywhere: true }))).error === undefined);
    expect(await b.connection.get("kept", { anywhere: true })).toBe("found");
    await Bun.sleep(deathMs(timeouts));
    evictUnreferenced(a);
    expect(await b.store.get(held)).toBe("held");
  }, 60_000);
});
