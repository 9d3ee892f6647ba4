/** What a group does wherever its actors run. */
import { expect, test } from "bun:test";
import { rmSync, writeFileSync } from "node:fs";
import { Actor, ActorDiedError, type PoolClient, TaskCancelledError } from "../../src/tasks/index.ts";
import { isActorGone } from "../../src/tasks/protocol/failure.ts";
import { until } from "../support/until.ts";
import { linesIn, Model, type Step } from "./batch-jobs.ts";
import { errorOf } from "./pool-kinds.ts";

const range = (length: number) => Array.from({ length }, (_, i) => i);

/** Each group has two actors, which get `placement` as further options. */
export function testGroups(poolOf: () => PoolClient, newFile: () => string, placement: object = {}): void {
  const create = (options: object = {}) => Model.createGroup({ size: 2, ...placement, ...options });

  test("a group runs calls on all its actors, and none waits behind a busy one", async () => {
    const pool = poolOf();
    await using group = await create();
    const pids = await Promise.all([...group].map(async actor => (await actor.place()).pid));
    expect(new Set(pids).size).toBe(2);
    const quickly = () => Promise.all(range(40).map(value => group.step({ value })));
    // After these, the actors get calls in advance.
    expect(await quickly()).toEqual(range(40));
    const slow = () => ({ value: -1, log: newFile(), gate: newFile(), blocks: true });
    const blockers = [
      (step: ReturnType<typeof slow>) => group.step(step),
      (step: ReturnType<typeof slow>) => [...group][0]!.step(step),
      async (step: ReturnType<typeof slow>) => {
        const result = group.call.step(step);
        await until(() => linesIn(step.log).length > 0);
        pool.cancel(result);
      },
    ];
    for (const block of blockers) {
      const step = slow();
      const blocked = block(step);
      const log = newFile();
      const values = range(40).map(value => ({ value, log }));
      expect(await pool.map(group.call.step, values)).toEqual(range(40));
      expect(await quickly()).toEqual(range(40));
      expect(linesIn(log)).toHaveLength(40);
      writeFileSync(step.gate, "");
      await blocked;
    }
    const { log, gate } = slow();
    const late = group.with({ timeout: 20 }).step({ value: 0, log, gate });
    expect(await errorOf(late)).toBeInstanceOf(TaskCancelledError);
    const first = group.call.batch(7, 100_000);
    expect(await group.lastByte(first)).toBe(7);
    const counted = await Array.fromAsync(group.upTo(3), ref => pool.get(ref));
    expect(counted).toEqual(range(3));
  }, 60_000);

  test("a group repeats an idempotent call, but not often, and passes over an actor that restarts", async () => {
    const starts = newFile();
    await using group = await create({ args: [starts], restarts: 1, idempotent: true });
    writeFileSync(`${starts}.hold`, "");
    const log = newFile();
    expect(await poolOf().get(group.call.step({ value: 1, log, deaths: 1 }))).toBe(1);
    expect(new Set(linesIn(log)).size).toBe(2);
    await until(() => linesIn(starts).length === 3);
    expect(await Promise.all(range(20).map(value => group.step({ value })))).toEqual(range(20));
    rmSync(`${starts}.hold`);
    const bad = newFile();
    const items = range(20).map(value => (value === 5 ? { value, log: bad, deaths: Infinity } : { value }));
    expect(await errorOf(poolOf().map(group.call.step, items))).toMatchObject({ name: "ActorDiedError", index: 5 });
    expect(linesIn(bad)).toHaveLength(2);
    expect(await group.step({ value: 2 })).toBe(2);
  }, 60_000);

  test("a call that kills its actor fails alone, although others ran beside it", async () => {
    await using group = await create({ concurrency: 4, restarts: Infinity, idempotent: true });
    const [log, bad, gate] = [newFile(), newFile(), newFile()];
    const steps = range(12).map(value =>
      value === 2 ? { value, log: bad, gate, deaths: Infinity } : { value, log, gate, ms: 50 },
    );
    const outcomes = Promise.all(steps.map(step => group.step(step).catch(error => error.name)));
    await until(() => linesIn(log).length === 7 && linesIn(bad).length === 1);
    writeFileSync(gate, "");
    expect(await outcomes).toEqual(steps.map(({ value }) => (value === 2 ? "ActorDiedError" : value)));
    expect(linesIn(bad)).toHaveLength(3);
  }, 60_000);

  test("an idempotent group replaces the actors that ignore a timeout, without using a restart", async () => {
    await using group = await create({ idempotent: true });
    const pids = () => Promise.all([...group].map(async actor => (await actor.place()).pid));
    const [before, log, gate] = [await pids(), newFile(), newFile()];
    const { step, call } = group.with({ timeout: 1000 });
    const stuck = [
      step({ value: 0, log, gate, blocks: true }),
      poolOf().map(call.step, [{ value: 0, log, gate, isDeaf: true }]),
    ];
    for (const error of await Promise.all(stuck.map(errorOf))) expect(error.message).toContain("longer than 1000 ms");
    expect(
      await poolOf().map(
        call.step,
        range(6).map(value => ({ value })),
      ),
    ).toEqual(range(6));
    await until(async () => (await pids().catch(() => before)).every(pid => !before.includes(pid)));
    expect(linesIn(log)).toHaveLength(2);
  }, 60_000);

  test("an item that blocks its actor times out alone, although others ran beside it", async () => {
    await using group = await create({ size: 1, concurrency: 3, idempotent: true });
    const [log, gate, never] = [newFile(), newFile(), newFile()];
    const map = (step: Step) => poolOf().map(group.with({ timeout: 1000 }).call.step, [step]);
    const good = [1, 2].map(value => map({ value, log, gate }));
    const bad = errorOf(map({ value: 0, log, gate: never, blocks: true }));
    await until(() => linesIn(log).length === 3);
    writeFileSync(gate, "");
    expect([await Promise.all(good), await bad]).toEqual([[[1], [2]], expect.any(TaskCancelledError)]);
  }, 60_000);

  test("in a map, only an item's own run counts toward the timeout, and other actors are never killed", async () => {
    await using group = await create({ size: 1 });
    const [log, gate] = [newFile(), newFile()];
    const steps = range(3).map(value => ({ value }));
    const blocker = poolOf().map(group.with({ timeout: 100 }).call.step, [{ value: 0, log, gate, blocks: true }]);
    expect((await errorOf(blocker)).message).toContain("longer than 100 ms");
    const maps = [group, ...group].map(one => poolOf().map(one.with({ timeout: 1000 }).call.step, steps));
    await Bun.sleep(1300);
    writeFileSync(gate, "");
    expect(await Promise.all(maps)).toEqual([range(3), range(3)]);
    expect(String((await group.place()).pid)).toBe(linesIn(log)[0]!);
  }, 60_000);

  test("a job goes on after items that throw, crash or hang, and the timeout of a whole map frees its actor", async () => {
    await using group = await create({ concurrency: 2, restarts: Infinity, idempotent: true });
    const [log, gate] = [newFile(), newFile()];
    const faults = [{ fails: true }, { log: newFile(), deaths: Infinity }, { log, gate, isDeaf: true }];
    const steps = range(12).map(value => ({ value, ...faults[value / 4] }));
    const errors: unknown[] = [];
    const onError = (error: { index?: number; name: string }) => void errors.push([error.index, error.name]);
    const values = await Array.fromAsync(
      poolOf().mapIterable(group.with({ timeout: 1500 }).call.step, steps, { onError }),
    );
    expect(values).toEqual(range(12).filter(value => value % 4 !== 0));
    expect(errors).toEqual([
      [0, "TaskError"],
      [4, "ActorDiedError"],
      [8, "TaskCancelledError"],
    ]);

    await group[Symbol.asyncDispose]();
    await using one = await create({ size: 1, idempotent: true });
    const stuck = poolOf().map(one.call.step, [{ value: 0, log, gate, blocks: true }], { timeout: 500 });
    expect([await errorOf(stuck), await one.step({ value: 1 })]).toEqual([expect.any(TaskCancelledError), 1]);
  }, 60_000);

  test("the timeout of a generator in a map excludes its pauses, and keeps what it has yielded", async () => {
    await using group = await create({ size: 1, concurrency: 3 });
    const hangs = { log: newFile(), gate: newFile(), isDeaf: true };
    const items = [
      { value: 0, count: 200 },
      { value: 1, count: 2, ...hangs },
      { value: 2, count: 0, ...hangs },
    ];
    const [values, failed]: [number[], unknown[]] = [[], []];
    const onError = (error: Error) => void failed.push(error.message);
    for await (const value of poolOf().mapIterable(group.with({ timeout: 2000 }).call.repeat, items, { onError }))
      if (values.push(value) === 1) await Bun.sleep(2200);
    writeFileSync(hangs.gate, "");
    expect(values).toEqual([...Array(200).fill(0), 1, 1]);
    expect(failed).toEqual(Array(2).fill(expect.stringContaining("longer than 2000 ms")));
  }, 60_000);

  test("a group runs other calls at most once, and works while an actor lives", async () => {
    await using group = await create();
    const [log, bad] = [newFile(), newFile()];
    const kill = () => errorOf(group.step({ value: 0, log: bad, deaths: Infinity }));
    const calls = (count: number) => range(count).map(value => group.step({ value, log }));
    await Promise.all(calls(50));
    const [killed, others] = [kill(), calls(50)];
    expect(await Promise.all(others)).toEqual(range(50));
    expect([await killed, isActorGone(await killed)]).toEqual([expect.any(ActorDiedError), false]);
    expect([linesIn(bad).length, linesIn(log).length]).toEqual([1, 100]);
    for (const error of await Promise.all([kill(), ...calls(5).map(errorOf)]))
      expect(error).toBeInstanceOf(ActorDiedError);
    const refusal = await errorOf(group.place());
    expect([refusal, isActorGone(refusal)]).toEqual([expect.any(ActorDiedError), true]);
    expect(await Actor.list()).toEqual([]);
  }, 60_000);
}
