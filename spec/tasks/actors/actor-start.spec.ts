import { expect, test } from "bun:test";
import { ActorDiedError, actor, TaskError } from "../../../src/tasks/index.ts";
import { errorOf, onEachPool } from "../pool-kinds.ts";
import { Forgetful, Model, Promising, Scorer, Twins } from "../started-actors.ts";

onEachPool((pool, kind) => {
  test("create is awaited before the first call, and after each restart", async () => {
    await using model = await Model.create({ args: [pool().store.put("model")], restarts: 1 });
    expect(await model.events()).toEqual(["model in attempt 1"]);
    const [exited, queued] = [errorOf(model.exit()), model.events()];
    expect(await exited).toBeInstanceOf(ActorDiedError);
    expect(await queued).toEqual(["model in attempt 2", "restarted"]);
  });

  test("the start fails with the error of create", async () => {
    const error = await errorOf(Model.create({ args: ["missing"] }));
    expect(error).toBeInstanceOf(TaskError);
    expect(error.cause).toBeInstanceOf(RangeError);
  });

  if (kind !== "a pool") return;

  test("a start that gives no instance is refused with advice", async () => {
    expect((await errorOf(Promising.create())).message).toMatch(/returned a promise.*\{ create: /);
    expect((await errorOf(Forgetful.create())).message).toContain("returned undefined. Return the instance");
  });

  test("definitions that differ only in create are told apart", async () => {
    await using second = await Twins[1]!.create();
    await using first = await Twins[0]!.create();
    expect([await first.events(), await second.events()]).toEqual([["first in attempt 1"], ["second in attempt 1"]]);
  });
});

test("the options of a definition are checked", () => {
  expect(() => actor(import.meta, "A", Scorer, { create: Promise.resolve() as never })).toThrow("create is");
  expect(() => actor(import.meta, "A", Scorer, { restarts: 1 } as never)).toThrow("restarts");
});
