/** An error in one effect of the task queue is logged, ends its own task, and spares the others. The nodes run in this process. */
import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { Guests } from "../../../src/cluster/tasks/guests.ts";
import { NodeAccess } from "../../../src/store/cluster-node/node-access.ts";
import type { ConnectedPool } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { add, zeros } from "../../tasks/defined.ts";
import { startTwoNodes, THERE } from "../in-process.ts";

describe.skipIf(withoutDirectory)("an error in the task queue", () => {
  const stack = new AsyncDisposableStack();
  let logged = "";
  let pool: ConnectedPool;
  beforeAll(async () => {
    pool = await startTwoNodes(stack, text => {
      logged += text;
    });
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
      expect(await pool.store.get([1, 2, 3].map(n => add.with(THERE).submit(n, 1)))).toEqual([2, 3, 4]);
      expect(logged).toMatch(new RegExp(`${step}.*planted`));
    },
    60_000,
  );

  test("fails the task whose result cannot be recorded", async () => {
    using _ = spyOn(NodeAccess.prototype, "redirect").mockImplementationOnce(() => {
      throw new Error("planted");
    });
    const [large, small] = [zeros.with(THERE).submit(100_000), add.with(THERE).submit(1, 1)];
    await expect(pool.get(large)).rejects.toThrow("planted");
    expect(await pool.get(small)).toBe(2);
    expect(logged).toMatch(/collect.*planted/);
    await until(() => pool.progress().running + pool.progress().waiting === 0);
  }, 60_000);
});
