import { expect, test } from "bun:test";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { temporaryFolder } from "../../support/program.ts";
import { readAll, scatter } from "../../tasks/neighbour-tasks.ts";
import { SMALL_STORE, TestCluster } from "../cluster.ts";

test.skipIf(withoutDirectory)(
  "a shuffle of more than twice the cluster's memory finishes, because nodes fetch only the arguments that fit",
  async () => {
    using disk = temporaryFolder("shuffle");
    const optionsOf = (name: string) => {
      mkdirSync(join(disk.path, name));
      return [...SMALL_STORE, "--workers", "2", "--modules", join(root, "spec"), "--spill", join(disk.path, name)];
    };
    await using cluster = await TestCluster.start(1, optionsOf("first"));
    const second = await cluster.add(optionsOf("second"));
    await cluster.untilComplete();
    await using pool = await Pool.connect("main", { directory: cluster.nodes[0]!.folder.path });
    const places = [pool.store.put(0), pool.store.parse(String(second.store.put(0, { pin: true })))];
    const parts = Array.from({ length: 12 }, (_, i) => scatter.with({ near: places[i % 2]! }).submit(i));
    await pool.store.wait(parts.map(([first]) => first!));
    const sums = parts.map((_, i) => readAll.with({ near: places[i % 2]! }).submit(...parts.map(refs => refs[i]!)));
    expect((await pool.store.get(sums)).map(({ sum }) => sum)).toEqual(parts.map(() => 66));
  },
  120_000,
);
