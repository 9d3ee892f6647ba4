/** An error in one effect of the task queue is logged, ends its own task, and spares the others. The nodes run in this process. */
import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Guests } from "../../../src/cluster/tasks/guests.ts";
import { Log } from "../../../src/server/process/log.ts";
import { NodeAccess } from "../../../src/store/cluster-node/node-access.ts";
import { type ConnectedPool, Pool } from "../../../src/tasks/index.ts";
import { TestServer } from "../../server/client.ts";
import { startDirectory, withoutDirectory } from "../../support/directory.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { add, zeros } from "../../tasks/defined.ts";
import { SECRET } from "../cluster.ts";

describe.skipIf(withoutDirectory)("an error in the task queue", () => {
  const stack = new AsyncDisposableStack();
  const there = { resources: { there: 0.1 } };
  let logged = "";
  let pool: ConnectedPool;
  beforeAll(async () => {
    const { url } = stack.use(await startDirectory());
    const tokens = join(stack.use(temporaryFolder("effects")).path, "tokens");
    writeFileSync(tokens, `write ${SECRET}\n`, { mode: 0o600 });
    const log = new Log("text", (text, _, onWritten) => {
      logged += text;
      onWritten?.();
    });
    const options = {
      cluster: url,
      listen: "127.0.0.1:0",
      "token-file": tokens,
      "restart-grace": "0",
      "scale-up-wait": "60",
      workers: "1",
      modules: [join(root, "spec", "tasks")],
    };
    const { directory } = stack.use(await TestServer.start(options, log));
    stack.use(await TestServer.start({ ...options, resources: ["there=1"] }, log));
    pool = stack.use(await Pool.connect("main", { directory }));
  }, 60_000);
  afterAll(() => stack.disposeAsync(), 60_000);

  test.each(["prepare", "start"])(
    "in step %p of another node's task returns the task to its owner",
    async step => {
      const { perform } = Guests.prototype;
      let isPlanted = true;
      using _ = spyOn(Guests.prototype, "perform").mockImplementation(function (this: Guests, effect) {
        if (effect.type !== step || !isPlanted) return perform.call(this, effect);
        isPlanted = false;
        throw new Error("planted");
      });
      expect(await pool.store.get([1, 2, 3].map(n => add.with(there).submit(n, 1)))).toEqual([2, 3, 4]);
      expect(logged).toMatch(new RegExp(`${step}.*planted`));
    },
    60_000,
  );

  test("fails the task whose result cannot be recorded", async () => {
    using _ = spyOn(NodeAccess.prototype, "redirect").mockImplementationOnce(() => {
      throw new Error("planted");
    });
    const [large, small] = [zeros.with(there).submit(100_000), add.with(there).submit(1, 1)];
    await expect(pool.get(large)).rejects.toThrow("planted");
    expect(await pool.get(small)).toBe(2);
    expect(logged).toMatch(/collect.*planted/);
    await until(() => pool.progress().running + pool.progress().waiting === 0);
  }, 60_000);
});
