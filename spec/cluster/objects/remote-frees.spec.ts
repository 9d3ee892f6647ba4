/** The free of another node's object reaches that node, whatever becomes of the caller and of either server. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { ObjectRef, Store } from "../../../src/index.ts";
import { output } from "../../cli/plasmid.ts";
import { outputOf } from "../../support/child-output.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { PATIENT, SMALL_STORE, TestCluster, TestNode } from "../cluster.ts";

const SLOTS = 2000;

describe.skipIf(withoutDirectory)("another node's objects are freed", () => {
  let cluster: TestCluster;
  let home: TestNode;
  let other: TestNode;
  beforeAll(async () => {
    cluster = await TestCluster.start(1, SMALL_STORE);
    home = cluster.nodes[0]!;
    other = new TestNode(cluster.directory, SMALL_STORE, { timeouts: PATIENT });
    cluster.nodes.push(other);
    Store.open("main", { directory: other.folder.path, capacity: "16MiB", maxObjects: SLOTS }).close();
    await other.start();
    await other.connect();
    await cluster.untilComplete();
  }, 60_000);
  afterAll(() => cluster[Symbol.asyncDispose]());

  const putPinned = (count: number) =>
    Array.from({ length: count }, (_, i) => {
      using ref = home.store.put(i, { pin: true });
      return String(ref);
    });

  const untilFreed = (texts: string[]) =>
    until(() => !home.store.internals.node.states(texts.map(text => ObjectRef.parse(text))).includes(0));

  async function freeAndDie(texts: string[]): Promise<void> {
    const program = `
      import { Store } from ${JSON.stringify(join(root, "src/index.ts"))};
      const store = Store.open("main", { directory: ${JSON.stringify(other.folder.path)} });
      let count = 0;
      for (const text of await Bun.stdin.json()) {
        using ref = store.parse(text);
        count += store.free(ref);
      }
      console.log(count);
      process.kill(process.pid, "SIGKILL");`;
    const stdin = Buffer.from(JSON.stringify(texts));
    const child = Bun.spawn([process.execPath, "-e", program], { stdin, stderr: "pipe" });
    expect(await outputOf(child)).toEqual({ stdout: `${texts.length}\n`, stderr: "" });
  }

  const rm = (texts: string[]) => output(["rm", ...texts, "--store", "main", "--directory", other.folder.path]);

  test("by `plasmid rm`, which leaves no entry behind", async () => {
    const texts = putPinned(8);
    const { objects } = other.store.stats();
    await rm(texts);
    await untilFreed(texts);
    await until(() => other.store.stats().objects === objects);
  }, 60_000);

  test("by a process that is killed, even if there are more of them than the local table holds", async () => {
    const texts = putPinned(3 * SLOTS);
    await freeAndDie(texts);
    await untilFreed(texts);
  }, 60_000);

  test("over HTTP", async () => {
    const texts = putPinned(1);
    const path = `/v1/stores/main/objects/${encodeURIComponent(texts[0]!)}`;
    expect((await other.server.fetch(path, { method: "DELETE" })).status).toBe(204);
    await untilFreed(texts);
  }, 60_000);

  test("while the local server restarts", async () => {
    const texts = putPinned(8);
    await other.stop();
    await rm(texts);
    other.store.internals.maintenance.verify();
    await other.start();
    await untilFreed(texts);
  }, 60_000);

  test("if the local server dies before their home node has restarted", async () => {
    const texts = putPinned(8);
    await home.stop();
    await freeAndDie(texts);
    await other.kill();
    await home.start();
    await other.start();
    await untilFreed(texts);
  }, 60_000);

  test("without blocking puts on a full object table while no server runs", async () => {
    const texts = putPinned(SLOTS + 100);
    await other.stop();
    await freeAndDie(texts);
    for (let i = 0; i < SLOTS - 50; i++) other.store.put(i, { pin: true });
  }, 60_000);
});
