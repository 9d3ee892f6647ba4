/** A stopped process holds the lock of a node's store. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { type Child, startProcess } from "../../store/process.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../../tasks/defined.ts";
import { PATIENT, pinsOf, reportOf, TestCluster, type TestNode } from "../cluster.ts";

const OPTIONS = ["--capacity", "64MiB", "--workers", "1", "--modules", join(root, "spec")];

/** Starts a process that holds the lock half of the time. */
async function startHolder({ folder }: TestNode): Promise<Child> {
  const child = startProcess(async ({ Segment, say }, directory) => {
    const settings = { capacity: 0, maxObjects: 0, maxClients: 0, lockTimeoutMs: 0, flags: 0 };
    const segment = Segment.open(directory, "main", settings);
    say("started");
    for (;;) {
      segment.core.plasmid_test_hold_lock(segment.at, 1);
      Bun.sleepSync(1);
    }
  }, folder.path);
  await child.line();
  return child;
}

/** Stops the process at a moment when it has the lock. */
async function stopInLock(holder: Child, { server }: TestNode): Promise<void> {
  await until(async () => {
    holder.signal("SIGSTOP");
    await Bun.sleep(5);
    if (!(await server.fetch("/readyz")).ok) return true;
    holder.signal("SIGCONT");
    return false;
  });
}

describe.skipIf(withoutDirectory)("while a stopped process holds a node's lock", () => {
  let cluster: TestCluster;
  let stuck: TestNode;
  let other: TestNode;
  beforeAll(async () => {
    const timeouts = { ...PATIENT, nodeLifeMs: 4000, fetchSilenceMs: 3000 };
    cluster = await TestCluster.start(2, OPTIONS, { timeouts });
    [stuck, other] = cluster.nodes as [TestNode, TestNode];
  }, 60_000);
  afterAll(() => cluster[Symbol.asyncDispose]());

  test("its server answers, stays in the cluster, and catches up afterwards", async () => {
    const texts = ["small", new Uint8Array(1 << 20).fill(7), "freed"].map(value =>
      String(stuck.store.put(value, { pin: true })),
    ) as [string, string, string];
    const toFree = other.store.parse(texts[2]);
    await until(() => pinsOf(stuck, texts[2]) === 2);
    const promised = other.store.internals.pending.promise();
    const awaited = stuck.server.fetch(`/v1/stores/main/objects/${encodeURIComponent(String(promised))}?wait=30s`);
    await until(() => pinsOf(other, String(promised)) === 1);
    await using pool = await Pool.connect("main", { directory: stuck.folder.path });
    const gate = join(stuck.folder.path, "gate");
    const result = tasks.gated.submit(gate, "done");
    // The other node keeps this result only until the stuck node has had time to report its ref.
    const near = pool.store.parse(String(other.store.put(0, { pin: true })));
    const remoteResult = tasks.gated.with({ near }).submit(gate, "x".repeat(100_000));
    for (const node of [stuck, other]) await until(async () => (await reportOf(node)).running === 1);
    const holder = await startHolder(stuck);
    let large: Promise<Uint8Array>;
    try {
      await stopInLock(holder, stuck);
      other.store.internals.pending.fulfil(promised, "fetched");
      other.store.free(toFree);
      writeFileSync(gate, "");
      large = other.store.get(other.store.parse<Uint8Array>(texts[1]));
      // Small objects are read without the lock.
      using small = other.store.parse(texts[0]);
      expect(await other.store.get(small)).toBe("small");
      // Outlast the node's entry in the directory, and a process's wait for the lock.
      for (const end = performance.now() + 5500; performance.now() < end; await Bun.sleep(100)) {
        expect((await stuck.server.fetch("/healthz")).status).toBe(200);
        expect(await other.connection.nodes()).toHaveLength(2);
        for (const path of ["/readyz", "/metrics", "/v1/stores/main/stats", "/v1/stores/main/objects/x"]) {
          const response = await stuck.server.fetch(path);
          expect([path, response.status]).toEqual([path, 503]);
          expect(await response.text()).toContain(`rocess ${holder.pid} has held the lock`);
        }
      }
      holder.signal("SIGCONT");
      expect(await pool.store.get(result)).toBe("done");
      expect(await pool.store.get(remoteResult)).toHaveLength(100_000);
      expect((await large).at(-1)).toBe(7);
      expect(await (await awaited).text()).toContain("fetched");
      await until(() => pinsOf(stuck, texts[0]) === 2 && !stuck.store.contains(texts[2]));
      expect((await stuck.server.fetch("/readyz")).status).toBe(200);
      await stuck.server.logged("store unlocked");
      expect(stuck.server.log).toMatch(/store locked.*\n(.*\n)*.*store unlocked/);
      expect(stuck.server.log).not.toContain("failed");
    } finally {
      await holder.kill();
    }
  }, 60_000);

  test("no task, actor call or fetch fails, whenever it happens", async () => {
    // The programs are other processes, because they wait for the lock.
    const programs = [stuck, other].map(({ folder }) =>
      startProcess(
        async ({ say, hear }, directory, program) => {
          // bun-ignore TS100064
          await (await import(program)).work(directory, say, hear());
        },
        folder.path,
        join(import.meta.dir, "../stuck-lock-program.ts"),
      ),
    );
    await using _ = { [Symbol.asyncDispose]: async () => void (await Promise.all(programs.map(one => one.kill()))) };
    const holder = await startHolder(stuck);
    try {
      for (const program of programs) expect(await program.line()).toBe("working");
      for (let i = 0; i < scaled(12, 100); i++) {
        await stopInLock(holder, stuck);
        await Bun.sleep(30);
        holder.signal("SIGCONT");
        await Bun.sleep(40 + 10 * (i % 5));
      }
    } finally {
      await holder.kill();
    }
    for (const program of programs) program.send("stop");
    for (const program of programs) expect(await program.line()).toBe("all correct");
    for (const { server } of cluster.nodes) {
      server.child.kill("SIGTERM");
      await server.logged("the end of the log");
      expect(server.log).not.toContain("failed");
    }
  }, 120_000);
});
