/** A generator is retried like any task until it has yielded a value, and never after that. */
import { afterAll, expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import type { ObjectRef } from "../../../src/index.ts";
import { Pool, type PoolClient } from "../../../src/tasks/index.ts";
import { TestCluster, type TestNode } from "../../cluster/cluster.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { cleanUpAfterEach, directory, freshName } from "../../store/fresh.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { type Mishap, unlucky } from "../generator-tasks.ts";

cleanUpAfterEach();

const SERVE = ["--capacity", "16MiB", "--workers", "1", "--modules", join(root, "spec")];

const logs = temporaryFolder("generators");
afterAll(() => logs[Symbol.dispose]());

/** Reads a call of `unlucky`. `outcome` has its values, then the name of its error, and then the number of attempts. */
function start(pool: PoolClient, mishap: Mishap, values: number, count = 1, near?: ObjectRef) {
  const log = join(logs.path, crypto.randomUUID());
  const attempts = () => (existsSync(log) ? readFileSync(log).length : 0);
  const seen: unknown[] = [];
  const read = async () => {
    const stream = unlucky
      .with({ cpus: mishap === "hang" ? 0 : 1, ...(near && { near }) })
      .submit(log, mishap, values, count);
    for await (const ref of stream) seen.push(await pool.get(ref));
  };
  const outcome = read().then(
    () => [...seen, attempts()],
    error => [...seen, error.name, attempts()],
  );
  return { outcome, isUnderWay: () => attempts() > 0 && seen.length === values };
}

async function expectRetries(pool: PoolClient, canCrash: boolean, near?: ObjectRef): Promise<void> {
  const outcomeOf = (mishap: Mishap, values: number, count = 1) => start(pool, mishap, values, count, near).outcome;
  expect(await outcomeOf("throw", 0, 2)).toEqual([0, 1, 2, 3]);
  expect(await outcomeOf("throw", 0, 9)).toEqual(["TaskError", 3]);
  expect(await outcomeOf("refuse", 0)).toEqual(["TaskError", 1]);
  expect(await outcomeOf("throw", 1)).toEqual([0, "TaskError", 1]);
  if (!canCrash) return;
  expect(await outcomeOf("crash", 0)).toEqual([0, 1, 2, 2]);
  // On another node, the value may be lost with the worker before it is read.
  expect((await outcomeOf("crash", 1)).slice(-2)).toEqual(["WorkerDiedError", 1]);
}

/** Calls `interrupt` while one generator has yielded and another has not. */
async function expectOneRerun(pool: PoolClient, interrupt: () => Promise<unknown>, near?: ObjectRef): Promise<void> {
  const calls = [0, 1].map(values => start(pool, "hang", values, 1, near));
  await until(() => calls.every(({ isUnderWay }) => isUnderWay()));
  await interrupt();
  expect(await Promise.all(calls.map(({ outcome }) => outcome))).toEqual([
    [0, 1, 2, 2],
    [0, "WorkerDiedError", 1],
  ]);
}

test.each([0, 1])("generators are retried in a pool with %d workers", async workers => {
  await using pool = await Pool.open(freshName(), { capacity: "16MiB", lifetime: "last-close", directory, workers });
  await expectRetries(pool, workers > 0);
});

test("generators are retried in a server's pool, including after the server is killed", async () => {
  using folder = new TestFolder();
  await using servers = new AsyncDisposableStack();
  const serve = async () => servers.use(await ServeProcess.start(folder.path, ["main", ...SERVE]));
  const server = await serve();
  await using pool = await Pool.connect("main", { directory: folder.path });
  await expectRetries(pool, true);
  await expectOneRerun(pool, () => server[Symbol.asyncDispose]().then(serve));
}, 120_000);

test.skipIf(withoutDirectory)(
  "generators are retried on another node, including after that node is killed and restarted",
  async () => {
    await using cluster = await TestCluster.start(2, SERVE);
    const [first, second] = cluster.nodes as [TestNode, TestNode];
    await using pool = await Pool.connect("main", { directory: first.folder.path });
    const near = pool.store.parse(String(second.store.put(0, { pin: true })));
    await expectRetries(pool, true, near);
    await expectOneRerun(pool, () => second.kill().then(() => second.start()), near);
  },
  120_000,
);
