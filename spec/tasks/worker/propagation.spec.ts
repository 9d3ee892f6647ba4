import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { InvalidArgumentError } from "../../../src/base/errors.ts";
import { Pool, type PoolClient, propagateContext } from "../../../src/tasks/index.ts";
import { TestCluster } from "../../cluster/cluster.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { cleanUpAfterEach, directory, freshName } from "../../store/fresh.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../defined.ts";
import * as traced from "../traced.ts";

cleanUpAfterEach();

const SERVE = ["--capacity", "16MiB", "--workers", "1", "--modules", join(root, "spec")];
const [A, B] = ["a".repeat(32), "b".repeat(32)];

const open = (workers: number) =>
  Pool.open(freshName(), { capacity: "16MiB", lifetime: "last-close", directory, workers });

/** Makes every kind of call in two traces at once, and outside of any. */
async function expectTraces(pool: PoolClient, canDie: boolean): Promise<void> {
  using _traces = traced.propagateTraces();
  using folder = temporaryFolder("traces");
  await using actor = await traced.Traced.create();
  const calls = async (id: string | undefined) => {
    const found = await Promise.all([
      pool.get(traced.traceId.submit()),
      traced.traceId.submitAsync().then(ref => pool.get(ref)),
      pool.run(traced.nested),
      pool.run(traced.retried, join(folder.path, `error ${id}`), false),
      pool.map(traced.traceId, [{}, {}, {}, {}, {}], { chunk: 2 }),
      Array.fromAsync(traced.streamed.submit(), ref => pool.get(ref)),
      actor.traceId(),
    ]);
    expect(found.flat()).toEqual(Array(12).fill(id));
  };
  await Promise.all([traced.inTrace(A, () => calls(A)), calls(undefined), traced.inTrace(B, () => calls(B))]);
  expect(await traced.inTrace(A, () => pool.run(traced.argumentCount, 1, 2))).toBe(2);
  if (canDie) expect(await traced.inTrace(A, () => pool.run(traced.retried, join(folder.path, "death"), true))).toBe(A);
}

describe("an OpenTelemetry trace", () => {
  test.each([0, 2])("reaches the tasks and actors of a pool with %d workers", async workers => {
    await using pool = await open(workers);
    await expectTraces(pool, workers > 0);
  });

  test("reaches those of a server", async () => {
    using folder = new TestFolder();
    await using _server = await ServeProcess.start(folder.path, SERVE);
    await using pool = await Pool.connect("main", { directory: folder.path });
    await expectTraces(pool, true);
  });

  test.skipIf(withoutDirectory)(
    "reaches another node",
    async () => {
      await using cluster = await TestCluster.start(1, SERVE);
      await cluster.add([...SERVE, "--resources", "other=1"]);
      await cluster.untilComplete();
      await using pool = await Pool.connect("main", { directory: cluster.nodes[0]!.folder.path });
      using _traces = traced.propagateTraces();
      expect(await traced.inTrace(A, () => pool.run(traced.nested.with({ resources: { other: 1 } })))).toBe(A);
    },
    60_000,
  );
});

test("a propagator sees the end and the error of a task, but cannot change its result", async () => {
  await using pool = await open(0);
  const seen: string[] = [];
  using _spans = propagateContext("spans", {
    capture: () => "parent",
    async restore(parent, run, { task }) {
      const how = await run().catch(error => error.message);
      seen.push(`${parent} ${task} ${how}`);
      throw new Error("too late");
    },
  });
  expect(await pool.run(tasks.add, 1, 2)).toBe(3);
  await expect(pool.run(tasks.fail, "bad")).rejects.toThrow(/bad/);
  for await (const ref of tasks.numbers.submit(40)) if ((await pool.get(ref)) === 0) expect(seen).toHaveLength(2);
  await until(() => seen.length === 3);
  expect(seen).toEqual(["parent add undefined", "parent fail bad", "parent numbers undefined"]);
});

test("a faulty propagator fails the call", async () => {
  await using pool = await open(0);
  expect(() => propagateContext("faulty", {} as never)).toThrow(InvalidArgumentError);
  using _idle = propagateContext("faulty", { capture: () => 1, restore: () => undefined });
  await expect(pool.run(tasks.add, 1, 2)).rejects.toThrow(/"faulty" did not call run/);
  using _throwing = propagateContext("faulty", { capture: () => 1, restore: () => tasks.fail.run("broken") });
  await expect(pool.run(tasks.add, 1, 2)).rejects.toThrow(/broken/);
});

test("a worker without the propagator refuses to run the task without the context", async () => {
  await using pool = await open(1);
  using _unknown = propagateContext("unknown", { capture: () => 1, restore: (_, run) => run() });
  await expect(pool.run(tasks.add, 1, 2)).rejects.toThrow(
    /has the context "unknown", but process \d+ has no propagator/,
  );
});
