/** Where tasks and their retries run on three nodes. `task-placement.spec.ts` has more cases, on virtual time. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { type ConnectedPool, Pool, TaskError } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { meet, pidOf } from "../../tasks/defined.ts";
import { TestCluster, type TestNode } from "../cluster.ts";
import { type Attempts, crashes, throws, yields } from "../spreading-tasks.ts";
import { serverPid } from "../unloadable-tasks.ts";

const OPTIONS = ["--capacity", "64MiB", "--workers", "2", "--resources", "gpu=1", "--modules", join(root, "spec")];

describe.skipIf(withoutDirectory)("on three nodes with a GPU each", () => {
  let cluster: TestCluster;
  let pool: ConnectedPool;
  let folder: ReturnType<typeof temporaryFolder>;
  /** The process IDs of the servers. The first is that of the pool. */
  let servers: [number, number, number];
  let lastFile = 0;

  const newFile = () => join(folder.path, String(++lastFile));
  const brokenOn = (...indexes: number[]): Attempts => ({ file: newFile(), broken: indexes.map(i => servers[i]!) });
  const nodesOf = ({ file }: Attempts) =>
    readFileSync(file, "utf8")
      .trim()
      .split("\n")
      .map(pid => servers.indexOf(Number(pid)));
  const putOn = <T>({ store }: TestNode, value: T) => pool.store.parse<T>(String(store.put(value, { pin: true })));

  beforeAll(async () => {
    folder = temporaryFolder("spreading");
    cluster = await TestCluster.start(0);
    await Promise.all(
      ["throws", "exits", "no"].map(how => cluster.add(OPTIONS, { launcher: ["env", `BROKEN_NODE=${how}`] })),
    );
    await cluster.untilComplete();
    servers = cluster.nodes.map(({ server }) => server.child.pid) as typeof servers;
    pool = await Pool.connect("main", { directory: cluster.nodes[0]!.folder.path });
    // A retry can only go to the nodes that the pool's server knows to take tasks.
    await until(async () => {
      await pool.run(pidOf);
      return Reflect.get(pool, "otherWorkers") === 4;
    });
  }, 60_000);
  afterAll(async () => {
    await pool?.close();
    await cluster?.[Symbol.asyncDispose]();
    folder?.[Symbol.dispose]();
  });

  test.each([{ resources: { gpu: 1 } }, { cpus: 2 }])(
    "tasks with %j run on all of them at once",
    async options => {
      const place = { file: newFile(), count: 3 };
      expect(new Set(await pool.map(meet.with(options), [place, place, place])).size).toBe(3);
    },
    60_000,
  );

  test("all calls succeed although two nodes are broken, and none is tried twice on a node", async () => {
    const calls = Array.from({ length: 30 }, () => brokenOn(0, 1));
    expect(await pool.store.get(calls.map(call => throws.submit(call)))).toEqual(calls.map(() => servers[2]));
    for (const nodes of calls.map(nodesOf)) expect(nodes).toEqual([...new Set(nodes)]);
  }, 60_000);

  test("a task leaves the broken node that holds its argument", async () => {
    const call = brokenOn(1, 2);
    expect(await pool.run(throws, putOn(cluster.nodes[1]!, call))).toBe(servers[0]);
  }, 60_000);

  test("a task that fails on every node uses exactly its configured number of attempts", async () => {
    const call = brokenOn(0, 1, 2);
    await expect(pool.run(throws, call)).rejects.toThrow(TaskError);
    expect(nodesOf(call).sort()).toEqual([0, 1, 2]);
  }, 60_000);

  test.each([0, 1])(
    "a task that is pinned to node %d is retried there",
    async index => {
      const call = brokenOn(index);
      await expect(pool.run(throws.with({ near: putOn(cluster.nodes[index]!, 0) }), call)).rejects.toThrow(TaskError);
      expect(nodesOf(call)).toEqual([index, index, index]);
    },
    60_000,
  );

  test.each([1, 3])(
    "`map` retries a chunk of %d elsewhere",
    async chunk => {
      const calls = Array.from({ length: 6 }, () => brokenOn(0, 2));
      expect(await pool.map(throws, calls, { chunk })).toEqual(calls.map(() => servers[1]));
    },
    60_000,
  );

  test("a task that crashes its worker is retried elsewhere", async () => {
    expect(await pool.run(crashes, putOn(cluster.nodes[1]!, brokenOn(0, 1)))).toBe(servers[2]);
  }, 60_000);

  test("a task is retried elsewhere if its module throws or exits while it is imported", async () => {
    // The unused argument takes the call to the node where the import exits.
    const run = pool.run.bind(pool) as (...args: unknown[]) => Promise<number>;
    expect(await run(serverPid, putOn(cluster.nodes[1]!, 0))).toBe(servers[2]);
  }, 60_000);

  test.each([0, 2])(
    "a generator that has yielded nothing is retried on node %d",
    async healthy => {
      const call = brokenOn(...[0, 1, 2].filter(index => index !== healthy));
      const values: number[] = [];
      for await (const ref of yields.submit(putOn(cluster.nodes[1]!, call))) values.push(await pool.get(ref));
      expect(values).toEqual(Array(40).fill(servers[healthy]));
    },
    60_000,
  );
});
