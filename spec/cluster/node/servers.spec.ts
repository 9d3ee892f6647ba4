import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { NodeUnavailableError, ObjectLostError } from "../../../src/base/errors.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import {
  deathMs,
  exportBriefly,
  failureOf,
  SHORT_TIMEOUT,
  TestCluster,
  type TestNode,
  untilOnlyOthersPin,
} from "../cluster.ts";
import { prefixOf } from "../renewals.ts";

// These tests use the default intervals: a server must be able to restart within its timeout, and more frequent renewals
// would hide a stale list of nodes.
let cluster: TestCluster;
let a: TestNode;
let b: TestNode;
/** Its server is never killed. */
let c: TestNode;
let startedAt: number;
beforeAll(async () => {
  if (withoutDirectory) return;
  cluster = await TestCluster.start(3, undefined, { isSeparated: true, timeouts: SHORT_TIMEOUT });
  [a, b, c] = cluster.nodes as [TestNode, TestNode, TestNode];
  startedAt = performance.now();
}, 60_000);
afterAll(() => cluster?.[Symbol.asyncDispose]());

describe.skipIf(withoutDirectory)("a killed server of a node", () => {
  test("leaves its programs a working store, and no object is lost after its restart", async () => {
    // Afterwards, only the other node keeps each object.
    const [ofA, ofB] = [exportBriefly(a.store.put("of a")), exportBriefly(b.store.put("of b"))];
    const [held, received] = [b.store.parse(ofA), a.store.parse(ofB)];
    await Promise.all([untilOnlyOthersPin(a, ofA), untilOnlyOthersPin(b, ofB)]);
    await b.kill();

    expect(await b.store.get(b.store.put([1, 2]))).toEqual([1, 2]);
    const late = await cluster.withinRenewals([a], 100, () => failureOf(b.store.get(held)));
    expect(late.error).toBeInstanceOf(NodeUnavailableError);

    await b.start();
    await cluster.withinRenewals([a, b], 3000, async () => {
      expect(await b.store.get(held)).toBe("of a");
      expect(await a.store.get(received)).toBe("of b");
    });
  }, 60_000);

  test("fails pending reads immediately with an error, and fetches their objects after its restart", async () => {
    using draft = a.store.allocate(Uint8Array, 8);
    const there = b.store.parse(String(draft.ref));
    const waiting = failureOf(b.store.get(there));
    await Bun.sleep(300);
    await cluster.withinRenewals([a], 1000, async () => {
      await b.kill();
      expect((await waiting).error).toBeInstanceOf(NodeUnavailableError);
    });
    await b.start();
    draft.seal();
    expect(await b.store.get(there)).toEqual(new Uint8Array(8));
  }, 60_000);

  test("makes its objects unavailable to other nodes after its node timeout, unless a node has a copy", async () => {
    const copied = a.store.put(new Uint8Array(2_000_000).fill(7), { pin: true });
    const alone = a.store.put("alone", { pin: true });
    await b.store.get(b.store.parse(String(copied)));
    await until(async () => (await b.connection.locations(copied)).length === 2);
    const [first, second] = [c.store.parse<Uint8Array>(String(copied)), c.store.parse(String(alone))];
    const box = c.store.put([second]);
    await a.kill();
    const [{ error }, copy] = await Promise.all([
      cluster.withinRenewals([b, c], deathMs(SHORT_TIMEOUT), () => failureOf(c.store.get(second))),
      cluster.withinRenewals([b, c], 1000, () => c.store.get(first)),
    ]);
    expect(copy.every(byte => byte === 7)).toBe(true);
    expect(error).toBeInstanceOf(ObjectLostError);
    // A ref inside another value fails for the same reason, and still names the node, which may return.
    const [inside] = await c.store.get(box);
    await expect(c.store.get(inside!)).rejects.toThrow(/^The object's node is gone/);
    expect(String(inside)).toBe(String(alone));
    await a.start();
    await until(async () => (await c.connection.nodes()).length === 3);
    expect(await c.store.get(c.store.parse(String(inside)))).toBe("alone");
  }, 60_000);
});

describe.skipIf(withoutDirectory)("a node that was partitioned until it was declared dead", () => {
  test("serves its objects as soon as it returns, before the other nodes' next renewal", async () => {
    await cluster.untilComplete();
    const texts = ["before", "after"].map(value => String(b.store.put(value, { pin: true })));
    b.server.child.kill("SIGSTOP");
    expect((await failureOf(c.store.get(c.store.parse(texts[0]!)))).error).toBeInstanceOf(ObjectLostError);
    b.server.child.kill("SIGCONT");
    await until(async () => (await cluster.directory.command("SCARD", `${prefixOf("main")}nodes`)) === 3);
    expect(await c.store.get(c.store.parse(texts[1]!))).toBe("after");
  }, 60_000);
});

test.skipIf(withoutDirectory)(
  "an object of a node that has just joined can be fetched",
  async () => {
    // The directory must have answered for long enough that a missing node counts as gone. Usually it has by now.
    const { nodeLifeMs, nodeGoneMs } = SHORT_TIMEOUT;
    await until(() => performance.now() - startedAt > nodeLifeMs + nodeGoneMs + 200);
    const fresh = await cluster.add([]);
    using ref = fresh.store.put("new");
    expect(await c.store.get(c.store.parse(String(ref)))).toBe("new");
  },
  60_000,
);

test.skipIf(withoutDirectory)(
  "a node with another secret receives no objects, and its log gives the reason",
  async () => {
    const tokens = join(c.folder.path, "other-tokens");
    writeFileSync(tokens, "write the-token-of-this-test\nnode another-secret-of-this-test\n", { mode: 0o600 });
    const stranger = await cluster.add(["--capacity", "64MiB", "--token-file", tokens], {
      timeouts: { maxFetchSilenceMs: 1000 },
    });
    const text = String(c.store.put("private", { pin: true }));
    const { error } = await failureOf(stranger.store.get(stranger.store.parse(text)));
    expect(error).toBeInstanceOf(NodeUnavailableError);
    expect((error as Error).message).toContain("see the server's log");
    await stranger.server.logged("fetching an object failed");
    expect(stranger.server.log).toMatch(/fetching an object failed.*(refuses|secret)/);
  },
  60_000,
);
