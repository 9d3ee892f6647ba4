import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { timeouts } from "../../../src/base/timeouts.ts";
import type { ObjectRef } from "../../../src/index.ts";
import { type ConnectedPool, Pool } from "../../../src/tasks/index.ts";
import { ACTOR_STOP_GRACE_MS, UNREACHABLE_ACTOR_POLL_MS } from "../../../src/tasks/timeouts.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { timeoutsEnv } from "../../support/timeouts.ts";
import { until } from "../../support/until.ts";
import { linesOf } from "../actor-classes.ts";
import { Model, Trainer, train, units } from "../actor-programs.ts";

const GPU = { resources: { gpu: 1 } };

describe.each(["a pool", "a server"])("an actor's GPU in %s", kind => {
  const stack = new AsyncDisposableStack();
  let directory: string;
  let pool: Pool | ConnectedPool;
  beforeAll(async () => {
    directory = stack.use(new TestFolder()).path;
    const saved = { ...timeouts };
    Object.assign(timeouts, { actorWarningMs: 1 });
    stack.defer(() => void Object.assign(timeouts, saved));
    if (kind === "a pool") {
      pool = stack.use(await Pool.open("main", { directory, capacity: "16MiB", workers: 2, resources: { gpu: 2 } }));
      return;
    }
    const flags = [
      "--capacity",
      "16MiB",
      "--workers",
      "2",
      "--resources",
      "gpu=2",
      "--modules",
      join(import.meta.dir, ".."),
    ];
    stack.use(await ServeProcess.start(directory, flags, timeoutsEnv({ actorWarningMs: 1 })));
    pool = stack.use(await Pool.connect("main", { directory }));
  });
  afterAll(() => stack.disposeAsync());
  const newFile = () => join(directory, crypto.randomUUID());
  const useAll = () => pool.run(units.with({ resources: { gpu: 2 } }));

  test("is named in a warning to the caller that waits for it", async () => {
    using warn = spyOn(process, "emitWarning").mockImplementation(() => undefined);
    const model = await Model.create({ args: [newFile()], ...GPU, name: "big" });
    const waiting = useAll();
    await until(() => warn.mock.calls.length > 0);
    await model[Symbol.asyncDispose]();
    await waiting;
    expect(warn.mock.calls as unknown[]).toEqual([
      [
        expect.stringContaining('the resource "gpu", held by actor "Model" named "big"'),
        "PlasmidWarning",
        "PLASMID_HELD_BY_ACTOR",
      ],
    ]);
  }, 60_000);

  test("is released with the last handle", async () => {
    for (let i = 0; i < 4; i++) expect(await (await Model.create({ args: [newFile()], ...GPU })).apply(i)).toBe(1);
    await useAll();
  }, 60_000);

  test.each(["await", "race", "crash"] as const)(
    "is released if its only caller is interrupted: %s",
    async how => {
      const logs = [newFile(), newFile()] as const;
      const controller = new AbortController();
      const { signal } = controller;
      await using trainer = await Trainer.create();
      const calls = Promise.allSettled([
        pool.run(train.with({ signal }), logs[0], newFile(), how),
        trainer.with({ signal }).train(logs[1], newFile(), how),
      ]);
      await until(() => logs.every(log => linesOf(log).length > 0));
      if (how !== "crash") controller.abort();
      // A method that ignores its signal keeps its handle.
      if (how === "await") await trainer[Symbol.asyncDispose]();
      await calls;
      await useAll();
      for (const log of logs) expect(linesOf(log).at(-1)).toStartWith("disposed");
    },
    60_000,
  );

  test("is released by one cancel of the task that awaits it", async () => {
    const log = newFile();
    const ref = train.with({ pool }).submit(log, newFile(), "await");
    await until(() => linesOf(log).length > 0);
    pool.cancel(ref);
    await useAll();
    await expect(pool.get(ref)).rejects.toThrow("was cancelled");
  }, 60_000);

  test("stays for a call whose caller has returned, or has passed on the result", async () => {
    const [left, shared, gate] = [newFile(), newFile(), newFile()];
    await Promise.allSettled([pool.run(train, left, gate, "leave"), pool.run(train, shared, gate, "share")]);
    const waiting = useAll();
    await Bun.sleep(3 * UNREACHABLE_ACTOR_POLL_MS + ACTOR_STOP_GRACE_MS);
    expect([...linesOf(left), ...linesOf(shared)].join()).not.toContain("disposed");
    writeFileSync(gate, "");
    expect(await pool.get((await pool.store.get<{ ref: ObjectRef<number> }>("training")).ref)).toBe(2);
    await waiting;
  }, 60_000);
});

test("a cancelled task releases its actor's GPU in a pool without workers", async () => {
  using folder = new TestFolder();
  await using pool = await Pool.open("main", { directory: folder.path, capacity: "16MiB", workers: 0, ...GPU });
  const log = join(folder.path, "log");
  const ref = train.submit(log, join(folder.path, "gate"), "await");
  await until(() => linesOf(log).length > 0);
  pool.cancel(ref);
  await pool.run(units.with(GPU));
  expect(linesOf(log).at(-1)).toStartWith("disposed");
}, 60_000);
