/** Tasks while nodes are misconfigured or restarted, and while Redis restarts or restricts them. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { type ConnectedPool, Pool, WorkerDiedError } from "../../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../../tasks/defined.ts";
import { PATIENT, reportOf, TestCluster, TestNode, workerOf } from "../cluster.ts";
import { markThenBlock, markThenWait, markThenWaitAgain, markThenWaitUnretried } from "../operation-tasks.ts";

const OPTIONS = ["--capacity", "16MiB", "--workers", "1", "--modules", join(root, "spec")];
const GPU = { resources: { gpu: 1 } };

async function stop({ server }: TestNode): Promise<void> {
  server.child.kill("SIGTERM");
  expect(await server.child.exited).toBe(0);
}

const readinessOf = async (server: ServeProcess) => (await server.fetch("/readyz")).status;

describe.skipIf(withoutDirectory)("tasks on another node", () => {
  let cluster: TestCluster;
  let [home, other] = [] as unknown as [TestNode, TestNode];
  let pool: ConnectedPool;
  let folder: ReturnType<typeof temporaryFolder>;
  let files = 0;
  /** A file that lets `markThenWait` finish, and one that counts its starts. */
  const newFiles = () => ["gate", "log"].map(name => join(folder.path, `${name}${++files}`)) as [string, string];
  const startsIn = (log: string) => (existsSync(log) ? readFileSync(log, "utf8").length : 0);
  const streams = async () => (await cluster.directory.command("KEYS", "*:tasks:*")) as string[];
  const onGpu = (options = {}) => markThenWait.with({ ...GPU, ...options });

  beforeAll(async () => {
    folder = temporaryFolder("operations");
    const stopping = ["--shutdown-timeout", "1"];
    cluster = await TestCluster.start(1, [...OPTIONS, ...stopping]);
    [home] = cluster.nodes as [TestNode];
    other = await cluster.add([...OPTIONS.with(3, "3"), ...stopping, "--resources", "gpu=3"]);
    await cluster.untilComplete();
    pool = await Pool.connect("main", { directory: home.folder.path });
  }, 60_000);
  afterAll(async () => {
    await pool?.close();
    await cluster?.[Symbol.asyncDispose]();
    folder?.[Symbol.dispose]();
  });

  // This comes before Redis restarts, after which tasks wait for missing nodes in any case.
  test("wait for that node to restart if it had sent them to a worker whose thread is blocked", async () => {
    const [gate, log] = newFiles();
    const single = await cluster.add([...OPTIONS, "--shutdown-timeout", "0", "--resources", "disk=2"]);
    await cluster.untilComplete();
    const resources = { disk: 1 };
    const blocking = markThenBlock.with({ resources, cpus: 0 }).submit(log, gate);
    await until(() => startsIn(log) === 1);
    // Only a call of the same task joins that worker. Its gate exists already.
    const unstarted = markThenBlock.with({ resources, cpus: 0 }).submit(log, log);
    await until(async () => (await reportOf(single)).running === 2);
    await stop(single);
    await expect(pool.get(blocking)).rejects.toThrow(WorkerDiedError);
    await single.start();
    await pool.get(unstarted);
    expect(startsIn(log)).toBe(2);
  }, 60_000);

  test("wait at their owner, with one offer in Redis, and survive its restart", async () => {
    const [gate, log] = newFiles();
    const refs = Array.from({ length: 40 }, () => onGpu().submit(log, gate));
    await until(() => startsIn(log) === 3);
    expect((await reportOf(other)).tasks).toHaveLength(3);
    const lengths = await Promise.all((await streams()).map(key => cluster.directory.command("XLEN", key)));
    expect((lengths as number[]).reduce((a, b) => a + b)).toBeLessThanOrEqual(1);
    await cluster.directory.kill();
    refs.push(onGpu().submit(log, gate));
    await cluster.directory.start();
    refs.push(onGpu().submit(log, gate));
    writeFileSync(gate, "");
    await pool.store.get(refs);
    expect(startsIn(log)).toBe(42);
  }, 60_000);

  test("wait for that node to restart, and those that it cut off run again without a retry if they may", async () => {
    const [gate, log] = newFiles();
    const [soon] = newFiles();
    const once = onGpu().submit(log, gate);
    const again = markThenWaitUnretried.with(GPU).submit(log, gate);
    const finishing = onGpu().submit(log, soon);
    const queued = onGpu().submit(log, gate);
    await until(() => startsIn(log) === 3);
    const stopped = stop(other);
    await other.server.logged(" stopping ");
    writeFileSync(soon, "");
    await stopped;
    await pool.get(finishing);
    await expect(pool.get(once)).rejects.toThrow(WorkerDiedError);
    await expect(pool.get(onGpu({ timeout: 1 }).submit(log, gate))).rejects.toThrow(/waited 1 ms for node/);
    writeFileSync(gate, "");
    await other.start();
    await pool.store.get([again, queued]);
    expect(startsIn(log)).toBe(5);
  }, 60_000);

  test("go on while their owner restarts, and start again only if they are idempotent", async () => {
    const [gate, log] = newFiles();
    const [, logAgain] = newFiles();
    const once = onGpu().submit(log, gate);
    const again = markThenWaitAgain.with(GPU).submit(logAgain, gate);
    await until(() => startsIn(log) + startsIn(logAgain) === 2);
    await stop(home);
    await home.start();
    // The first attempt has ended, and must not leave its cancellation in the result of the second.
    await until(async () => startsIn(logAgain) === 2 && (await reportOf(other)).running === 2);
    writeFileSync(gate, "");
    expect(await pool.store.get([once, again])).toEqual([gate, gate]);
    expect(startsIn(log)).toBe(1);
  }, 60_000);

  test("run at home if their arguments are on a node without workers", async () => {
    const bare = await cluster.add(["--capacity", "16MiB"]);
    await cluster.untilComplete();
    const rows = pool.store.parse<Float64Array>(String(bare.store.put(new Float64Array(10_000), { pin: true })));
    expect(await pool.get(tasks.where.submit(rows, rows))).toEqual([await workerOf(home), 0]);
    expect(await pool.get(tasks.pidOf.with({ near: rows }).submit())).toBe(await workerOf(home));
  }, 60_000);

  test.each([
    [
      "another secret",
      "write the-token-of-this-test\nnode another-secret-of-this-test\n",
      false,
      "its secret differs",
      /another secret/,
    ],
    ["an unreachable address", undefined, true, "cannot reach its address", /--advertise/],
  ])(
    "fail with the reason if their only node has %s, and only that node is not ready",
    async (_, secret, isMisaddressed, logged, reason) => {
      const name = isMisaddressed ? "misaddressed" : "stranger";
      using stores = new TestFolder();
      const tokens = join(stores.path, "tokens");
      writeFileSync(tokens, secret ?? readFileSync(join(home.folder.path, "tokens")), { mode: 0o600 });
      using closing = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: socket => void socket.end() } });
      const listen = [
        "--listen",
        "127.0.0.1:0",
        ...(isMisaddressed ? ["--advertise", `127.0.0.1:${closing.port}`] : []),
      ];
      const joining = ["--cluster", cluster.directory.url, "--token-file", tokens, "--restart-grace", "0"];
      await using broken = await ServeProcess.start(stores.path, [
        ...OPTIONS,
        ...listen,
        ...joining,
        "--resources",
        `${name}=1`,
        "--node-name",
        name,
      ]);
      await broken.logged(logged);
      expect(await readinessOf(broken)).toBe(503);
      await until(async () => (await home.connection.nodes()).some(node => node.name === name));
      await expect(pool.get(tasks.pidOf.with({ resources: { [name]: 1 } }).submit())).rejects.toThrow(reason);
      for (const { server } of cluster.nodes) expect(await readinessOf(server)).toBe(200);
      broken.child.kill("SIGTERM");
      await broken.child.exited;
    },
    60_000,
  );

  test("leave no stream behind", async () => {
    await Promise.all(cluster.nodes.map(stop));
    expect(await streams()).toEqual([]);
  }, 60_000);
});

test.skipIf(withoutDirectory)(
  "a node names the commands that its ACL lacks, and exchanges tasks once it has those of the docs",
  async () => {
    const text = readFileSync(join(root, "docs/operate/cluster.md"), "utf8");
    const words = /ACL SETUSER node (.*?)\n```/s.exec(text)![1]!.replace("PASSWORD", "secret");
    const rules = words.replaceAll(/['\\]/g, "").split(/\s+/);
    const missing = ["+xadd", "+xdel", "+xgroup", "+xreadgroup"];
    await using cluster = await TestCluster.start(0);
    const port = await cluster.directory.startOnPort("--port");
    await cluster.directory.command("ACL", "SETUSER", "node", ...rules.filter(rule => !missing.includes(rule)));
    const directory = { url: `redis://node:secret@127.0.0.1:${port}` };
    for (const more of [[], ["--resources", "gpu=1"]])
      cluster.nodes.push(new TestNode(directory, [...OPTIONS, ...more], { timeouts: PATIENT }));
    const [home, other] = cluster.nodes as [TestNode, TestNode];
    await Promise.all(cluster.nodes.map(node => node.start().then(() => node.connect())));
    await cluster.untilComplete();
    await home.server.logged(`add ${missing.join(" ")} `);
    await using pool = await Pool.connect("main", { directory: home.folder.path });
    const near = pool.store.parse<number>(String(other.store.put(2, { pin: true })));
    expect([await pool.get(tasks.add.with({ near }).submit(near, 1)), await readinessOf(home.server)]).toEqual([
      3, 200,
    ]);
    const onGpu = () => pool.get(tasks.pidOf.with(GPU).submit());
    await expect(onGpu()).rejects.toThrow(missing.join(" "));
    await cluster.directory.command("ACL", "SETUSER", "node", ...rules);
    await until(async () => (await onGpu().catch(() => 0)) === (await workerOf(other)));
  },
  60_000,
);

test.skipIf(withoutDirectory)(
  "a server that restarts on another port does not count as unreachable while its peer has the old one",
  async () => {
    await using cluster = await TestCluster.start(1, OPTIONS, { timeouts: { ...PATIENT, renewalMs: 3000 } });
    await cluster.add([...OPTIONS, "--resources", "gpu=1"]);
    await cluster.untilComplete();
    const [home] = cluster.nodes as [TestNode];
    for (let round = 0; round < 2; round++) {
      await home.kill();
      await home.start();
      await using pool = await Pool.connect("main", { directory: home.folder.path });
      expect(await pool.run(tasks.patiently.with(GPU), 1)).toBe(1);
      expect(home.server.log).not.toContain("misconfigured");
    }
  },
  60_000,
);
