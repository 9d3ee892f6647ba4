import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { type ConnectedPool, Pool } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { batch, linesIn, Model, step } from "../../tasks/batch-jobs.ts";
import { testGroups } from "../../tasks/group-checks.ts";
import { FAST_DEATH, TestCluster } from "../cluster.ts";

const OPTIONS = ["--capacity", "16MiB", "--workers", "1", "--modules", join(root, "spec")];
const GPU = { resources: { gpu: 1 } };
const range = (length: number) => Array.from({ length }, (_, i) => i);

describe.skipIf(withoutDirectory)("on the GPUs of another node", () => {
  const stack = new AsyncDisposableStack();
  let cluster: TestCluster;
  let pool: ConnectedPool;
  beforeAll(async () => {
    cluster = stack.use(await TestCluster.start(1, OPTIONS));
    await cluster.add([...OPTIONS, "--resources", "gpu=2", "--resources", "disk=1", "--node-name", "n1"]);
    await cluster.untilComplete();
    pool = stack.use(await Pool.connect("main", { directory: cluster.nodes[0]!.folder.path }));
  }, 60_000);
  afterAll(() => stack.disposeAsync());

  testGroups(
    () => pool,
    () => join(cluster.nodes[0]!.folder.path, crypto.randomUUID()),
    GPU,
  );

  test("a pipeline moves no batch through the caller's node, and reports a failure of its first stage", async () => {
    await using group = await Model.createGroup({ size: 2, ...GPU });
    const there = { resources: { disk: 1 } };
    const batches = pool.mapIterable(batch.with(there), range(60), { args: [1_000_000], refs: true });
    const values: number[] = [];
    for await (const value of pool.mapIterable(group.call.lastByte, batches)) {
      values.push(value);
      expect(pool.store.stats().used).toBeLessThan(1_000_000);
    }
    expect(values).toEqual(range(60));
    const steps = range(5).map(value => ({ value, fails: value === 3 }));
    const refs = pool.mapIterable(step.with(there), steps, { refs: true });
    await expect(Array.fromAsync(refs)).rejects.toMatchObject({ name: "TaskError", index: 3 });
  }, 60_000);
});

test.skipIf(withoutDirectory)(
  "an idempotent call runs on another node if its own dies",
  async () => {
    await using cluster = await TestCluster.start(2, [...OPTIONS, "--resources", "gpu=1"], { timeouts: FAST_DEATH });
    const directory = cluster.nodes[0]!.folder.path;
    await using pool = await Pool.connect("main", { directory });
    await using group = await Model.createGroup({ size: 2, idempotent: true, ...GPU });
    const [log, gate] = [join(directory, "log"), join(directory, "gate")];
    const steps = range(9).map(value => ({ value, log, gate }));
    const values = pool.map(group.call.step, steps);
    await until(() => linesIn(log).length === 2);
    await cluster.nodes[1]!.kill();
    writeFileSync(gate, "");
    expect(await values).toEqual(range(9));
  },
  60_000,
);
