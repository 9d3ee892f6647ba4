import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { type ConnectedPool, Pool } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { reductions, sumBelow } from "../../tasks/reductions.ts";
import { PATIENT, SMALL_STORE, TestCluster } from "../cluster.ts";

const COUNT = 256;

describe.skipIf(withoutDirectory)("on three nodes", () => {
  let cluster: TestCluster;
  let pool: ConnectedPool;
  beforeAll(async () => {
    const options = [...SMALL_STORE, "--no-overflow", "--workers", "2", "--modules", join(root, "spec")];
    cluster = await TestCluster.start(3, options, { timeouts: { ...PATIENT, quietCallerMs: 5000 } });
    pool = await Pool.connect("main", { directory: cluster.nodes[0]!.folder.path });
  }, 60_000);
  afterAll(async () => {
    await pool.close();
    await cluster[Symbol.asyncDispose]();
  }, 60_000);

  // Thousands of leaves take long here, and are meant for packed queues, which nodes lack.
  test.each(reductions(scaled(true, false)).filter(([name]) => !name.includes("thousands")))(
    "%s may be larger than all stores together",
    async (_, run) => expect(await run(pool, COUNT)).toBe(sumBelow(COUNT)),
    180_000,
  );
});
