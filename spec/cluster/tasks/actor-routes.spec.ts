/** What actors can do in one pool, they can do on each route that a call takes through a cluster. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Channel } from "../../../src/channel/index.ts";
import { type ConnectedPool, Pool } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { testDeadlocks, testProgress } from "../../tasks/actor-checks.ts";
import { Cycler } from "../../tasks/cyclic-actors.ts";
import { report } from "../../tasks/handle-tasks.ts";
import { errorOf } from "../../tasks/pool-kinds.ts";
import { testGeneratorMethods } from "../../tasks/stream-checks.ts";
import { Tokens } from "../../tasks/streaming-actors.ts";
import { PATIENT, TestCluster } from "../cluster.ts";

const OPTIONS = ["--capacity", "16MiB", "--workers", "1", "--modules", join(root, "spec")];
const GPU = { resources: { gpu: 1 } };

describe.skipIf(withoutDirectory)("in a cluster", () => {
  const stack = new AsyncDisposableStack();
  /** The tests call from n0. Only n2 has GPUs. */
  let [pool, other]: ConnectedPool[] = [];
  beforeAll(async () => {
    const cluster = stack.use(await TestCluster.start(2, OPTIONS, { timeouts: { ...PATIENT, actorWarningMs: 300 } }));
    await cluster.add([...OPTIONS, "--resources", "gpu=2", "--node-name", "n2"]);
    await cluster.untilComplete();
    other = stack.use(await Pool.connect("main", { directory: cluster.nodes[1]!.folder.path }));
    pool = stack.use(await Pool.connect("main", { directory: cluster.nodes[0]!.folder.path }));
  }, 60_000);
  afterAll(() => stack.disposeAsync());

  test("a channel works on its own node, and says why it cannot on another", async () => {
    using progress = Channel.open<number>(pool!.store, "progress");
    await pool!.run(report.with({ near: pool!.store.put(0) }), 1, progress);
    const error = await errorOf(pool!.run(report.with(GPU), 2, progress));
    expect(error.message).toContain('"progress" is in the shared memory of another node');
    expect(progress.length).toBe(1);
  }, 60_000);

  describe.each([
    ["placed on another node", false, GPU, "awaits"],
    ["created on another node", true, {}, "returns"],
    ["created on a second node and placed on a third", true, GPU, "arrow"],
  ] as const)("an actor that was %s", (_, isOfOther, placement, method) => {
    const createCycler = async (creator = isOfOther ? other : pool, options: object = placement) => {
      const name = crypto.randomUUID();
      await Cycler.create({ ...options, name, pool: creator });
      return await Cycler.lookup(name);
    };
    testProgress(
      () => pool!,
      () => createCycler(),
      !isOfOther,
    );
    testDeadlocks(
      method,
      () => createCycler(),
      () => createCycler(pool, {}),
    );
    testGeneratorMethods(
      () => pool!,
      async options => {
        const name = crypto.randomUUID();
        await Tokens.create({ ...options, ...placement, name, pool: isOfOther ? other : pool });
        return await Tokens.lookup(name);
      },
    );
  });
});
