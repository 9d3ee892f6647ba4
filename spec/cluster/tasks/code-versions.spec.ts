/** Nodes whose code lies under different paths, and changes. The tests share a cluster, and build on each other. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { formatNodes } from "../../../src/cli/shared/cluster-server.ts";
import { ObjectLostError, type ObjectRef } from "../../../src/index.ts";
import { ActorDiedError, actor, Pool, task } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { AppFolder } from "../../tasks/app-folder.ts";
import type { TestNode } from "../cluster.ts";
import { Scene, TIMEOUTS } from "../lineage-scene.ts";

const moduleOf = (
  name: string,
) => `import { actor, Pool, task } from "plasmid-store/tasks"; import value from "#${name}";
  const read = task(import.meta, "read", () => [value, import.meta.dir]);
  task(import.meta, "call", async other => [other.run(), await Pool.current.run(other)]);
  actor(import.meta, "Reader", class { read() { return [value, import.meta.dir]; } crash() { process.exit(1); } });
  task(import.meta, "block", () => new Uint8Array(100_000).fill(value));`;

const NAMES = ["plain", "kept", "gone"];
const FILES = Object.fromEntries([
  ["package.json", '{ "imports": { "#*": "./values/*.ts" } }'],
  ...NAMES.map(name => [`${name}.ts`, moduleOf(name)]),
  ...NAMES.map(name => [`values/${name}.ts`, "export default 1;"]),
]);

describe.skipIf(withoutDirectory)("nodes with their own copies of the code", () => {
  let apps: [AppFolder, AppFolder, AppFolder];
  let scene: Scene;
  let [home, second, third] = [] as unknown as [TestNode, TestNode, TestNode];
  beforeAll(async () => {
    apps = [new AppFolder(FILES), new AppFolder(FILES), new AppFolder(FILES)];
    // A node then learns of an edit only from a client, a worker or a mismatch.
    scene = new Scene({ ...TIMEOUTS, moduleVersionMs: 1e9 });
    const options = apps.map(({ path }) => ["--capacity", "16MiB", "--workers", "1", "--modules", path]);
    options[1]!.push("--worker-tasks", "1");
    [home, second, third] = (await scene.start(...options)) as [TestNode, TestNode, TestNode];
  }, 120_000);
  afterAll(async () => {
    await scene?.[Symbol.asyncDispose]();
    for (const app of apps) app[Symbol.dispose]();
  });

  const stub = (..._: unknown[]): unknown => undefined;
  const taskOf = (module: string, name: string) =>
    task({ path: join(apps[0].path, `${module}.ts`) } as ImportMeta, name, stub, { idempotent: true });
  const edit = (app: AppFolder, module: string, value: number) =>
    writeFileSync(join(app.path, "values", `${module}.ts`), `export default ${value};`);
  const readOn = (node: TestNode) => scene.pool.run(taskOf("plain", "read").with({ near: scene.putOn(node) }));
  const missingOn = async (name: string) =>
    (await home.connection.nodes()).find(node => node.name === name)!.missingCode;

  test("run each other's tasks, also those that are passed as values", async () => {
    const there = [1, apps[2].path];
    expect(await readOn(third)).toEqual(there);
    const call = taskOf("plain", "call").with({ near: scene.putOn(third) });
    const [direct, submitted] = (await scene.pool.run(call, taskOf("plain", "read"))) as unknown[][];
    expect([direct, submitted![0]]).toEqual([there, 1]);
  }, 120_000);

  test("refuse tasks after an edit that only a worker has noticed, and report it until it is reverted", async () => {
    expect(await readOn(second)).toEqual([1, apps[1].path]);
    edit(apps[1], "plain", 0);
    for (let i = 0; i < 3; i++) expect(await readOn(second)).toEqual([1, apps[0].path]);
    const module = join(apps[0].path, "plain.ts");
    await until(async () => (await missingOn("n1")) !== undefined);
    expect(await missingOn("n1")).toEqual([{ module, reason: "differs from node n0" }]);
    expect(formatNodes(await home.connection.nodes())).toContain(`differs from node n0: ${module}`);
    await second.server.logged("tasks are refused for their code");
    expect(second.server.log.match(/refused for their code/g)).toHaveLength(1);
    edit(apps[1], "plain", 1);
    await until(async () => (await missingOn("n1")) === undefined);
  }, 120_000);

  test("restart an actor elsewhere if the files on its node have changed", async () => {
    const meta = { path: join(apps[0].path, "plain.ts") } as ImportMeta;
    const Reader = actor(
      meta,
      "Reader",
      class {
        read = stub;
        crash = stub;
      },
    );
    await using reader = await Reader.create({ near: scene.putOn(third), restarts: 1, pool: scene.pool });
    expect(await reader.read()).toEqual([1, apps[2].path]);
    edit(apps[2], "plain", 0);
    expect(await reader.crash().catch(error => error)).toBeInstanceOf(ActorDiedError);
    const [value, directory] = (await reader.read()) as unknown[];
    expect([value, directory === apps[2].path]).toEqual([1, false]);
    edit(apps[2], "plain", 1);
    await until(async () => (await missingOn("n2")) === undefined);
  }, 120_000);

  test("recompute a result with its original code version, even after a restart, or report why not", async () => {
    const near = scene.putOn(second);
    const [kept, gone] = ["kept", "gone"].map(name => taskOf(name, "block").with({ near }).submit()) as ObjectRef[];
    await scene.untilIdle();
    for (const name of ["kept", "gone"]) edit(apps[0], name, 2);
    edit(apps[2], "gone", 2);
    await home.stop();
    await home.start();
    await using pool = await Pool.connect("main", { directory: home.folder.path });
    await second.kill();
    expect(((await pool.get(kept!)) as Uint8Array)[0]).toBe(1);
    const error = await pool.get(gone!).catch(error => error);
    expect(error).toBeInstanceOf(ObjectLostError);
    expect((error as Error).message).toMatch(/its code has changed.+needs version \w+ of .+gone\.ts/);
    expect(((await pool.run(taskOf("kept", "block").with({ pool }))) as Uint8Array)[0]).toBe(2);
  }, 120_000);
});
