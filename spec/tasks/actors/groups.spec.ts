import { afterAll, expect, expectTypeOf, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { InvalidArgumentError } from "../../../src/index.ts";
import { Actor, ActorDiedError, type ActorProxy, Pool, TaskError } from "../../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { directory, freshName } from "../../store/fresh.ts";
import { hasOverflowed } from "../../support/overflow.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { linesIn, Model, type Scorer, step, useGroup } from "../batch-jobs.ts";
import { testGroups } from "../group-checks.ts";
import { errorOf, onEachPool } from "../pool-kinds.ts";

const folder = temporaryFolder("groups");
afterAll(() => folder[Symbol.dispose]());
const newFile = () => join(folder.path, crypto.randomUUID());
const range = (length: number) => Array.from({ length }, (_, i) => i);
const open = (options: object) =>
  Pool.open(freshName(), { workers: 1, capacity: "16MiB", lifetime: "last-close", directory, ...options });

onEachPool((poolOf, kind) => {
  if (kind !== "a pool without workers") testGroups(poolOf, newFile);

  test("a group can be passed to a task, and its disposal finishes its calls and stops all actors", async () => {
    const pool = poolOf();
    const group = await Model.createGroup({ size: 2 });
    expectTypeOf([...group]).toEqualTypeOf<ActorProxy<Scorer>[]>();
    expect(await pool.run(useGroup, group)).toEqual([0, 1, 2]);
    const gate = newFile();
    const refs = [...range(10).map(value => group.call.step({ value, gate })), [...group][1]!.call.step({ value: 10 })];
    const disposed = group[Symbol.asyncDispose]();
    writeFileSync(gate, "");
    await disposed;
    expect(await pool.get(refs)).toEqual(range(11));
    expect(await Actor.list()).toEqual([]);
    expect(await errorOf(group.place())).toBeInstanceOf(ActorDiedError);
  }, 60_000);

  if (kind === "a pool without workers") return;

  test.each(["its calls", "calls of its actors", "a map"])(
    "an error of %s leaves the block of a group as itself, once the others are cancelled",
    async how => {
      const steps = range(20).map(value => ({
        value,
        ...(value === 1 ? { fails: true } : { log: newFile(), gate: newFile() }),
      }));
      const block = async () => {
        await using group = await Model.createGroup({ size: 2 });
        if (how === "a map") await Array.fromAsync(poolOf().mapIterable(group.call.step, steps, { ordered: false }));
        const controller = new AbortController();
        const actorOf = (i: number) =>
          (how === "its calls" ? group : [...group][i % 2]!).with({ signal: controller.signal });
        await Promise.all(steps.map((one, i) => actorOf(i).step(one))).finally(() => controller.abort());
      };
      expect(await errorOf(block())).toBeInstanceOf(TaskError);
      expect(await Actor.list()).toEqual([]);
    },
    60_000,
  );
});

test.each(["open", "connect"])(
  "closing a pool from %s stops a group that is starting",
  async how => {
    using served = new TestFolder();
    const flags = ["--capacity", "16MiB", "--workers", "1", "--modules", join(import.meta.dir, "..")];
    await using server = how === "connect" ? await ServeProcess.start(served.path, flags) : undefined;
    const pool = await (server ? Pool.connect("main", { directory: served.path }) : open({}));
    const starts = newFile();
    writeFileSync(`${starts}.hold`, "");
    const failed = errorOf(Model.createGroup({ size: 2, args: [starts] }));
    await until(() => linesIn(starts).length === 2);
    await pool.close({ drain: false });
    expect(await failed).toMatchObject({ name: "ActorDiedError", message: expect.stringContaining("its pool closed") });
    await until(() => linesIn(starts).every(pid => !existsSync(`/proc/${pid}`)));
  },
  60_000,
);

test("a failed start stops all actors, and leaves nothing in the store", async () => {
  await using pool = await open({});
  const starts = newFile();
  writeFileSync(`${starts}.hold`, "");
  expect(await errorOf(Model.createGroup({ size: 2, args: [starts, true] }))).toMatchObject({
    name: "TaskError",
    cause: { message: "no weights" },
  });
  expect(await Actor.list()).toEqual([]);
  expect(
    [...pool.store.objects()].filter(
      ({ state, bytes }) => state === "sealed" && bytes > starts.length && bytes < 2 * starts.length,
    ),
  ).toEqual([]);
}, 60_000);

test("a pool without workers refuses a group for which it has too few resources, but has enough cpus for any", async () => {
  await using pool = await open({ workers: 0, resources: { gpu: 1 } });
  await expect(Model.createGroup({ pool, size: 2, resources: { gpu: 1 } })).rejects.toThrow(/too small for 2 actors/);
  await using group = await Model.createGroup({ size: 2, cpus: 1 });
  expect(await group.step({ value: 1 })).toBe(1);
}, 60_000);

test("a group's actors hold resources, and one that is stopped or killed while idle loses no call", async () => {
  await using pool = await open({ resources: { gpu: 3 } });
  const resources = { gpu: 1 };
  await expect(Model.createGroup({ size: 4, resources })).rejects.toThrow(/too small for 4 actors/);
  await using group = await Model.createGroup({ size: 3, resources });
  const places = await Promise.all([...group].map(actor => actor.place()));
  expect(places.flatMap(({ gpus }) => gpus).sort()).toEqual([0, 1, 2]);
  await [...group][0]![Symbol.asyncDispose]();
  process.kill(places[1]!.pid, "SIGKILL");
  expect(await Promise.all(range(4).map(() => group.place()))).toEqual(Array(4).fill(places[2]));
  const input = step.submit({ value: 1, gate: newFile() });
  const waiting = group.call.count(input, []);
  expect(await group.place()).toEqual(places[2]!);
  expect(() => pool.store.getSync(waiting)).toThrow(/would deadlock/);
  pool.cancel(waiting);
  await expect(pool.get(waiting)).rejects.toThrow(/cancelled/);
  pool.cancel(input);
}, 60_000);

test("a group without handles finishes its calls, and then frees its resources", async () => {
  await using pool = await open({ resources: { gpu: 2 } });
  const start = async () => {
    const group = await Model.createGroup({ size: 2, resources: { gpu: 1 } });
    return range(6).map(value => group.call.step({ value }));
  };
  const refs = await start();
  expect(await pool.run(step.with({ resources: { gpu: 2 } }), { value: 1 })).toBe(1);
  expect(await pool.get(refs)).toEqual(range(6));
}, 60_000);

test("a bad call is tried three times if that leaves a restart", async () => {
  await using _ = await open({});
  await using group = await Model.createGroup({ size: 1, restarts: Infinity, idempotent: true });
  const log = newFile();
  expect(await errorOf(group.step({ value: 0, log, deaths: Infinity }))).toBeInstanceOf(ActorDiedError);
  expect(linesIn(log)).toHaveLength(3);
}, 60_000);

test("a group of 16 moves ten times a small store", async () => {
  await using pool = await open({ workers: 2 });
  const group = await Model.createGroup({ size: 16 });
  const batches = pool.mapIterable(group.call.batch, range(250), { args: [700_000], refs: true });
  expect(await pool.map(group.call.lastByte, batches)).toEqual(range(250));
  expect(hasOverflowed(pool.store)).toBe(false);
}, 120_000);

test("createGroup refuses invalid options", async () => {
  await using _ = await open({ workers: 0 });
  for (const options of [undefined, {}, { size: 0 }, { size: 1.5 }, { size: 1001 }, { size: 1, idempotent: 1 }])
    await expect(Model.createGroup(options as never)).rejects.toThrow(InvalidArgumentError);
  await expect(Model.createGroup({ size: 1, name: "a" } as never)).rejects.toThrow(/A group has no name/);
});
