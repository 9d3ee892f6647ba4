import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { TestCluster, TestNode } from "../../cluster/cluster.ts";
import { selfSigned, withoutOpenssl } from "../../support/certificate.ts";
import { startDirectory, withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { pidOf } from "../../tasks/defined.ts";
import { pidsOfTree } from "../../tasks/tree-tasks.ts";
import { ServeProcess, TestFolder } from "../serve.ts";

const CAPACITY = ["--capacity", "16MiB"];

/** Starts a server with one worker. `use` gets a function that runs a task, and returns the pid of its worker. */
async function withWorker(args: string[], use: (pid: () => Promise<number>) => Promise<unknown>): Promise<void> {
  using folder = new TestFolder();
  const workers = ["--workers", "1", "--modules", join(root, "spec", "tasks")];
  await using _server = await ServeProcess.start(folder.path, [...CAPACITY, ...workers, ...args]);
  await using pool = await Pool.connect("main", { directory: folder.path });
  await use(() => pool.get(pidOf.submit()));
}

test("--worker-tasks replaces a worker after that number of tasks", async () => {
  await withWorker(["--worker-tasks", "2"], async pid => {
    const pids = [await pid(), await pid(), await pid(), await pid()];
    expect(pids.map(one => pids.indexOf(one))).toEqual([0, 0, 2, 2]);
  });
}, 60_000);

test("--max-processes makes a subtask share the worker of its parent", async () => {
  using folder = new TestFolder();
  const workers = ["--workers", "1", "--max-processes", "1", "--modules", join(root, "spec", "tasks")];
  await using _server = await ServeProcess.start(folder.path, [...CAPACITY, ...workers]);
  await using pool = await Pool.connect("main", { directory: folder.path });
  expect(new Set(await pool.run(pidsOfTree, 3)).size).toBe(1);
}, 60_000);

test("--worker-memory replaces only a worker that exceeds the limit", async () => {
  await withWorker(["--worker-memory", "1MiB"], async pid => {
    const first = await pid();
    // The server may learn of the memory after the program has the result.
    await until(async () => (await pid()) !== first);
  });
  await withWorker(["--worker-memory", "64GiB"], async pid => {
    expect(new Set([await pid(), await pid(), await pid()]).size).toBe(1);
  });
}, 60_000);

describe.skipIf(withoutDirectory)("the options of a node", () => {
  test("--cluster-name separates the clusters of one directory", async () => {
    await using cluster = await TestCluster.start(0);
    const add = (name: string, of: string) => cluster.add([...CAPACITY, "--node-name", name, "--cluster-name", of]);
    const [a, , c] = await Promise.all([add("a", "red"), add("b", "red"), add("c", "blue")]);
    const namesAt = async ({ connection }: TestNode) => (await connection.nodes()).map(({ name }) => name).sort();
    await until(async () => (await namesAt(a)).length >= 2);
    expect([await namesAt(a), await namesAt(c)]).toEqual([["a", "b"], ["c"]]);
    const keys = (await cluster.directory.command("KEYS", "*")) as string[];
    expect(new Set(keys.map(key => key.split(":")[1]))).toEqual(new Set(["red", "blue"]));
  }, 60_000);

  test.skipIf(withoutOpenssl)(
    "--cluster-ca makes a node trust the certificate of another node",
    async () => {
      await using cluster = await TestCluster.start(0);
      const { key, certificate } = selfSigned(cluster.directory.folder);
      const tls = [...CAPACITY, "--tls-cert", certificate, "--tls-key", key];
      const [owner, trusting, doubting] = await Promise.all([
        cluster.add([...tls, "--node-name", "owner", "--cluster-ca", certificate]),
        cluster.add([...tls, "--node-name", "trusting", "--cluster-ca", certificate]),
        cluster.add([...tls, "--node-name", "doubting"]),
      ]);
      for (const { connection } of cluster.nodes) await until(async () => (await connection.nodes()).length === 3);
      const text = owner.store.put("far", { pin: true }).export();
      const get = ({ store }: TestNode, timeoutMs: number) => store.get(store.parse(text), { timeout: timeoutMs });
      expect(await get(doubting, 500).catch(error => error)).toBeInstanceOf(Error);
      expect(await get(trusting, 20_000)).toBe("far");
    },
    60_000,
  );

  test.skipIf(withoutOpenssl)(
    "--cluster-ca makes a node trust the certificate of the directory",
    async () => {
      await using directory = await startDirectory();
      const { key, certificate } = selfSigned(directory.folder);
      const files = ["--tls-cert-file", certificate, "--tls-key-file", key, "--tls-auth-clients", "no"];
      const options = [
        ...CAPACITY,
        "--cluster",
        `rediss://localhost:${await directory.startOnPort("--tls-port", ...files)}`,
      ];
      await using trusting = new TestNode(directory, [...options, "--cluster-ca", certificate]);
      await trusting.start();
      await using doubting = new TestNode(directory, options);
      expect(await doubting.start().catch(String)).toContain("directory");
    },
    60_000,
  );

  test.skipIf(withoutOpenssl)(
    "--cluster-ca adds to the system's authorities, and --cluster-cert is sent to the directory",
    async () => {
      await using directory = await startDirectory();
      await using elsewhere = await startDirectory();
      const [system, own] = [selfSigned(directory.folder), selfSigned(elsewhere.folder)];
      const files = ["--tls-cert-file", system.certificate, "--tls-key-file", system.key];
      const port = await directory.startOnPort("--tls-port", ...files, "--tls-ca-cert-file", own.certificate);
      const options = [...CAPACITY, "--cluster", `valkeys://localhost:${port}`, "--cluster-ca", own.certificate];
      const withKey = (key: string) => [...options, "--cluster-cert", own.certificate, "--cluster-key", key];
      const launcher = ["env", `NODE_EXTRA_CA_CERTS=${system.certificate}`];
      await using node = new TestNode(directory, withKey(own.key), { launcher });
      await node.start();
      await using mismatched = new TestNode(directory, withKey(system.key), { launcher });
      expect(await mismatched.start().catch(String)).toContain("is not the key of");
    },
    60_000,
  );
});
