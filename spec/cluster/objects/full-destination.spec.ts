import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { StoreFullError, TimedOutError } from "../../../src/base/errors.ts";
import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import { ObjectRef } from "../../../src/object/ref.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { until } from "../../support/until.ts";
import { failureOf, metricOf, SMALL_STORE, TestCluster, type TestNode } from "../cluster.ts";

const MIB = 1 << 20;

describe.skipIf(withoutDirectory)("a full destination", () => {
  const fetchSpaceMs = scaled(3000, DEFAULT_TIMEOUTS.fetchSpaceMs);
  let cluster: TestCluster;
  let a: TestNode;
  let b: TestNode;
  beforeAll(async () => {
    cluster = await TestCluster.start(1, undefined, { isProxied: true, isSeparated: true });
    a = cluster.nodes[0]!;
    b = await cluster.add(SMALL_STORE, { timeouts: { fetchSpaceMs } });
  }, 60_000);
  afterAll(() => cluster[Symbol.asyncDispose]());

  const made: ObjectRef[] = [];
  /** Puts an object into the first node's store, and returns its ref for the second node. */
  const there = (bytes: number) => {
    const ref = a.store.put(new Uint8Array(bytes).fill(5), { pin: true });
    made.push(ref);
    return b.store.parse<Uint8Array>(String(ref));
  };
  afterEach(() => {
    for (const ref of made.splice(0)) a.store.free(ref);
  });

  test("makes a reader wait for space, and reports the full store after 10 s", async () => {
    const lease = b.store.lease(b.store.put(new Uint8Array(10 * MIB)));
    const wanted = there(8 * MIB);
    expect((await failureOf(b.store.get(wanted, { timeout: 500 }))).error).toBeInstanceOf(TimedOutError);
    const { error } = await cluster.withinRenewals([a, b], fetchSpaceMs, () => failureOf(b.store.get(wanted)));
    expect(error).toBeInstanceOf(StoreFullError);
    expect((error as Error).message).toMatch(/^Store "main" is full\. Drop refs/);
    // For a moment, other reads fail with the same error.
    await Bun.sleep(300);
    const got = b.store.get(wanted);
    // Small objects do not wait behind the large one.
    expect(await b.store.get(there(1000))).toHaveLength(1000);
    await cluster.withinRenewals([a, b], 1000, async () => {
      lease.release();
      expect(await got).toHaveLength(8 * MIB);
    });
  }, 60_000);

  test("immediately refuses an object that can never fit, and accepts smaller ones", async () => {
    Bun.gc(true);
    const wanted = [there(20 * MIB), there(1000), there(3 * MIB), there(3 * MIB)] as const;
    const { error } = await cluster.withinRenewals([a, b], 1000, async () => {
      const large = failureOf(b.store.get(wanted[0]));
      for (const ref of wanted.slice(1)) expect((await b.store.get(ref))[0]).toBe(5);
      return await large;
    });
    expect(error).toBeInstanceOf(StoreFullError);
  }, 60_000);

  test("fetches objects for readers before prefetched objects", async () => {
    // A prefetch does not wait for space, so the objects of earlier tests must be gone.
    (await b.store.allocateAsync(Uint8Array, 12 * MIB)).abort();
    const early = Array.from({ length: 12 }, () => there(3 * MIB));
    const late = there(3 * MIB);
    await using seals = b.store.subscribe({ kinds: ["seal"] });
    // No transfer ends before the server has the reader's request.
    a.proxy!.bytesPerSecond = MIB / 8;
    const before = a.proxy!.passed;
    b.connection.prefetch(early);
    await until(() => a.proxy!.passed > before + 32_768);
    const got = b.store.get(late);
    await until(async () => (await metricOf(b, "running_fetches")) === early.length + 1);
    a.proxy!.bytesPerSecond = 30 * MIB;
    expect(await got).toHaveLength(3 * MIB);
    let ahead = 0;
    for await (const event of seals) {
      if (event.kind !== "seal" || event.bytes < 3 * MIB) continue;
      if (late.equals(ObjectRef.parse(event.ref))) break;
      ahead++;
    }
    // Only prefetches that had already started came first.
    expect(ahead).toBeLessThan(4);
    expect(await b.store.get(early[0]!)).toHaveLength(3 * MIB);
  }, 60_000);
});

test.skipIf(withoutDirectory)(
  "a slow reader gets all objects, although each one displaces the others",
  async () => {
    await using cluster = await TestCluster.start(1, ["--capacity", "4MiB"]);
    const [reader, home] = [cluster.nodes[0]!, await cluster.add(["--capacity", "96MiB"])];
    await cluster.untilComplete();
    const texts = Array.from({ length: 20 }, () => String(home.store.put(new Uint8Array(3.5 * MIB), { pin: true })));
    let pending = texts.length;
    const waits = Promise.all(texts.map(text => reader.store.wait([reader.store.parse(text)]).then(() => pending--)));
    await until(() => {
      Bun.sleepSync(100);
      return pending === 0;
    });
    await waits;
    expect(await metricOf(reader, "fetched_objects_total")).toBeLessThan(5 * texts.length);
  },
  60_000,
);
