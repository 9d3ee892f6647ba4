import { expect, test } from "bun:test";
import { pendingOf } from "../../../src/store/access.ts";
import { ActorDiedError, Pool } from "../../../src/tasks/index.ts";
import { TestFolder } from "../../server/serve.ts";
import { errorOf, onEachPool } from "../pool-kinds.ts";
import { checkClosing, testGeneratorMethods } from "../stream-checks.ts";
import { stallsAfter, Tokens, valuesOf } from "../streaming-actors.ts";

onEachPool((pool, kind) => {
  testGeneratorMethods(pool, options => Tokens.create(options));

  test("closing the stream of a group's generator cancels it at once", async () => {
    await using group = await Tokens.createGroup({ size: 1 });
    await checkClosing((count, log) => group.stallsAfter(count, log));
  }, 60_000);

  test("closing the stream of a generator task cancels it at once", async () => {
    // Without workers, a generator takes no slot.
    const gate = kind === "a pool without workers" ? pendingOf(pool().store).promise() : undefined;
    let calls = 0;
    await checkClosing((count, log) => stallsAfter.submit(calls++ % 2 === 1 && gate ? (gate as never) : count, log));
  }, 60_000);

  if (kind !== "a pool") return;

  test("a queued generator runs after a restart", async () => {
    const model = await Tokens.create({ restarts: 1 });
    const { pid } = await model.state();
    const [stuck, queued] = [model.stalls()[Symbol.asyncIterator](), model.tokens(2)];
    await stuck.next();
    process.kill(pid, "SIGKILL");
    expect(await errorOf(stuck.next())).toBeInstanceOf(ActorDiedError);
    expect(await valuesOf(queued)).toEqual([0, 1]);
  });

  test("a dropped stream frees the actor for the next call", async () => {
    await using model = await Tokens.create();
    model.tokens(Infinity);
    expect((await model.state()).produced).toBeLessThanOrEqual(32);
  }, 120_000);
});

test("a pool closes without waiting for an unread stream", async () => {
  using folder = new TestFolder();
  const pool = await Pool.open("main", { workers: 0, capacity: "4MiB", directory: folder.path });
  const stream = (await Tokens.create()).tokens(Infinity);
  const { done } = stream;
  await pool.close({ timeout: "1h" });
  expect([pool.store.closed, done === stream.done]).toEqual([true, true]);
});
