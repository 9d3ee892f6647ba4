import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { NodeUnavailableError } from "../../../src/base/errors.ts";
import { CHUNK_BYTES } from "../../../src/native/layout.ts";
import type { ObjectRef } from "../../../src/object/ref.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { hasNamespaces } from "../../support/network.ts";
import { until } from "../../support/until.ts";
import { failureOf, TestCluster, type TestNode } from "../cluster.ts";
import type { LinkProxy } from "../link-proxy.ts";

const MIB = 1 << 20;

/** Returns bytes that differ between offsets, so that the test notices misplaced parts. */
function pattern(bytes: number): Uint8Array {
  const words = new Uint32Array(bytes / 4);
  for (let i = 0; i < words.length; i++) words[i] = Math.imul(i, 0x9e3779b1);
  return new Uint8Array(words.buffer);
}

describe.skipIf(withoutDirectory)("a large transfer", () => {
  const value = pattern(24 * MIB);
  let cluster: TestCluster;
  let a: TestNode;
  let b: TestNode;
  let c: TestNode;
  beforeAll(async () => {
    cluster = await TestCluster.start(3, undefined, { isProxied: true, isSeparated: true });
    [a, b, c] = cluster.nodes as [TestNode, TestNode, TestNode];
  }, 60_000);
  afterAll(() => cluster[Symbol.asyncDispose]());
  afterEach(() => {
    for (const { proxy } of cluster.nodes) {
      proxy!.bytesPerSecond = Number.POSITIVE_INFINITY;
      proxy!.free();
    }
  });

  /** Slows both holders down, and waits until one of them has sent a part of the object. */
  async function underWay(): Promise<{ first: LinkProxy; second: LinkProxy }> {
    const proxies = [a.proxy!, b.proxy!] as const;
    const before = proxies.map(proxy => proxy.passed);
    for (const proxy of proxies) proxy.bytesPerSecond = 40 * MIB;
    let found = -1;
    await until(() => {
      // A reset discards what is still in the proxy's send buffer, up to 4 MiB.
      found = proxies.findIndex((proxy, i) => proxy.passed - before[i]! > 12 * MIB);
      return found >= 0;
    });
    return { first: proxies[found]!, second: proxies[1 - found]! };
  }

  test("continues from another holder at the same offset, and its object stays invisible until it is complete", async () => {
    const ref = a.store.put(value, { pin: true });
    await b.store.get(b.store.parse(String(ref)));
    await until(async () => (await c.connection.locations(ref)).length === 2);
    const there = c.store.parse<Uint8Array>(String(ref));
    const got = c.store.get(there);
    const { first, second } = await underWay();
    const before = second.passed;
    expect(c.store.contains(there)).toBe(false);
    expect(c.store.peek(there)).toBeUndefined();
    first.isRefusing = true;
    first.reset();
    await cluster.withinRenewals(cluster.nodes, 200, () => until(() => second.passed > before + MIB));
    expect(Buffer.compare(await got, value)).toBe(0);
    // The second holder has sent only the rest.
    expect(second.passed - before).toBeLessThan(18 * MIB);
    a.store.free(ref);
  }, 60_000);

  test("switches to another holder after 5 s of silence", async () => {
    const ref = a.store.put(value, { pin: true });
    await b.store.get(b.store.parse(String(ref)));
    await until(async () => (await c.connection.locations(ref)).length === 2);
    const got = c.store.get(c.store.parse<Uint8Array>(String(ref)));
    const { first, second } = await underWay();
    const before = second.passed;
    first.hold();
    await cluster.withinRenewals(cluster.nodes, 5000, () => until(() => second.passed > before + MIB));
    expect(Buffer.compare(await got, value)).toBe(0);
    a.store.free(ref);
  }, 60_000);

  test("completes although its connection breaks repeatedly", async () => {
    const ref = a.store.put(value, { pin: true });
    // A transfer that began from the start each time would never end.
    a.proxy!.mostBytes = 5 * MIB;
    expect(Buffer.compare(await c.store.get(c.store.parse<Uint8Array>(String(ref))), value)).toBe(0);
    a.store.free(ref);
  }, 60_000);

  test.skipIf(!hasNamespaces())(
    "continues when a link that went down comes back",
    async () => {
      const ref = a.store.put(value, { pin: true });
      const there = c.store.parse<Uint8Array>(String(ref));
      a.proxy!.bytesPerSecond = 40 * MIB;
      const before = a.proxy!.passed;
      const got = c.store.get(there);
      await until(() => a.proxy!.passed - before > 4 * MIB);
      cluster.network!.unplug(a.host!);
      a.proxy!.bytesPerSecond = Number.POSITIVE_INFINITY;
      await Bun.sleep(500);
      const hasArrived = c.store.contains(there);
      cluster.network!.plug(a.host!);
      expect(hasArrived).toBe(false);
      expect(Buffer.compare(await got, value)).toBe(0);
      // The holder has not begun again.
      expect(a.proxy!.passed - before).toBeLessThan(value.length + 4 * MIB);
      a.store.free(ref);
    },
    60_000,
  );

  test("keeps its object leased until the connection closes, even if all bytes are already queued", async () => {
    const leases = (ref: ObjectRef) => a.store.internals.inspector.objectInfo(ref)?.leases ?? 0;
    const whole = a.store.put(value);
    await c.store.get(c.store.parse(String(whole)));
    await until(() => leases(whole) === 0);
    a.store.free(whole);

    const ref = a.store.put(value);
    const before = a.proxy!.passed;
    a.proxy!.heldFrom = 23 * MIB;
    const got = c.store.get(c.store.parse<Uint8Array>(String(ref)));
    await until(() => a.proxy!.passed - before >= 23 * MIB);
    await Bun.sleep(200);
    expect(leases(ref)).toBe(1);
    a.proxy!.free();
    expect(Buffer.compare(await got, value)).toBe(0);
    await until(() => leases(ref) === 0);
    a.store.free(ref);
  }, 60_000);

  test("leaves nothing behind when the receiving server is killed, and starts again after its restart", async () => {
    const ref = a.store.put(value, { pin: true });
    const there = c.store.parse<Uint8Array>(String(ref));
    a.proxy!.bytesPerSecond = 20 * MIB;
    const before = a.proxy!.passed;
    const waiting = failureOf(c.store.get(there));
    await until(() => a.proxy!.passed - before > 4 * MIB);
    const states = () => [...c.store.objects()].map(({ state }) => state);
    expect(states()).toContain("created");
    await c.kill();
    await cluster.withinRenewals([a], 100, () => until(() => !states().includes("created")));
    expect((await waiting).error).toBeInstanceOf(NodeUnavailableError);
    a.proxy!.bytesPerSecond = Number.POSITIVE_INFINITY;
    await c.start();
    expect(Buffer.compare(await c.store.get(there), value)).toBe(0);
    a.store.free(ref);
  }, 60_000);

  test("completes from a copy when its holder is killed in any chunk", async () => {
    const short = value.subarray(0, scaled(2, 3) * CHUNK_BYTES);
    for (let offset = CHUNK_BYTES / 2; offset < short.length; offset += CHUNK_BYTES) {
      const ref = a.store.put(short, { pin: true });
      await b.store.get(b.store.parse(String(ref)));
      await until(async () => (await c.connection.locations(ref)).length === 2);
      // The transfer has to begin at the home.
      b.proxy!.isRefusing = true;
      b.proxy!.reset();
      const before = a.proxy!.passed;
      a.proxy!.heldFrom = offset;
      const got = c.store.get(c.store.parse<Uint8Array>(String(ref)));
      await until(() => a.proxy!.passed - before >= offset);
      await a.kill();
      for (const { proxy } of [a, b]) proxy!.free();
      expect(Buffer.compare(await got, short)).toBe(0);
      await a.start();
      a.store.free(ref);
    }
  }, 60_000);
});
