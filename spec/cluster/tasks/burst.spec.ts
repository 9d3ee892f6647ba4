import { expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { ownTimeouts } from "../../support/timeouts.ts";
import { eachFrame, meet, Resizer } from "../../tasks/burst-tasks.ts";
import { TestCluster } from "../cluster.ts";

const OPTIONS = ["--workers", "1", "--modules", join(root, "spec")];

test.skipIf(withoutDirectory)(
  "held calls are sent if calls on another node wait for them, even if they exceed the store",
  async () => {
    using _ = ownTimeouts({ stalledCallsMs: 10 });
    await using cluster = await TestCluster.start(1, [...OPTIONS, "--capacity", "8MiB"]);
    await cluster.add([...OPTIONS, "--capacity", "32MiB", "--resources", "far=10"]);
    await cluster.untilComplete();
    await using pool = await Pool.connect("main", { directory: cluster.nodes[0]!.folder.path });
    const indexes = Array.from({ length: 10 }, (_, i) => i);
    const calls = eachFrame(10, 2 ** 20, frame => pool.run(meet.with({ resources: { far: 1 } }), frame, 10));
    expect(await Promise.all(calls)).toEqual(indexes);
    await using resizer = await Resizer.create({ resources: { far: 1 }, concurrency: 10 });
    expect(await Promise.all(eachFrame(10, 2 ** 20, frame => resizer.meet(frame, 10)))).toEqual(indexes);
  },
  60_000,
);
