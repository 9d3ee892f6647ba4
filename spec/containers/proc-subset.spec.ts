import { describe, expect, test } from "bun:test";
import { Pool } from "../../src/tasks/index.ts";
import { SMALL_STORE, TestCluster } from "../cluster/cluster.ts";
import { TestFolder } from "../server/serve.ts";
import { withoutDirectory } from "../support/directory.ts";
import { isAllowed, PROC_SUBSET, startProgram } from "./container.ts";
import { double } from "./tasks.ts";

describe.skipIf(!isAllowed(PROC_SUBSET))("with only process directories in /proc", () => {
  test("a program uses a store, a cache and a pool", async () => {
    using folder = new TestFolder();
    await using program = startProgram(PROC_SUBSET, folder.path);
    await program.call("put", "rows");
    await program.call("lease", "rows");
    await program.call("set", "key", "1h");
    expect([await program.call("get", "key"), await program.call("runTask")]).toEqual([1, 42]);
  });

  test.skipIf(withoutDirectory)("a node shares objects, runs tasks and reports metrics", async () => {
    await using cluster = await TestCluster.start(1, SMALL_STORE);
    const other = cluster.nodes[0]!;
    const tasks = ["--workers", "1", "--modules", import.meta.dir];
    const node = await cluster.add([...SMALL_STORE, ...tasks], { launcher: PROC_SUBSET });
    await other.store.putAsync("there", { name: "greeting", pin: "name", anywhere: true });
    expect(await node.connection.get("greeting", { anywhere: true })).toBe("there");
    await using pool = await Pool.connect("main", { directory: node.folder.path });
    expect(await pool.get(double.submit(21))).toBe(42);
    for (const path of ["/metrics", "/readyz", "/v1/stores/main/processes", "/v1/stores/main/tasks"])
      expect((await node.server.fetch(path)).status).toBe(200);
    expect(node.server.log).not.toMatch(/error|ENOENT/i);
  });
});
