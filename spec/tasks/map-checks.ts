/** What a map does on any kind of pool. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { isRef } from "../../src/object/ref.ts";
import { ActorDiedError, type PoolClient } from "../../src/tasks/index.ts";
import { scaled } from "../support/long.ts";
import { type Random, randomFrom, SEED } from "../support/random.ts";
import { until } from "../support/until.ts";
import { linesIn, Model, type Piece, same, spread, step, sureStep, type Worked, work } from "./batch-jobs.ts";
import { errorOf } from "./pool-kinds.ts";

const range = (length: number) => Array.from({ length }, (_, i) => i);

type Item = Piece & { readonly lock?: unknown; readonly text?: string };

function randomJob(random: Random) {
  const pick = <T>(...choices: T[]) => choices[random(choices.length)]!;
  const rarely = <T>(value: T) => (random(25) === 0 ? value : undefined);
  const items = range(random(30)).map(
    (value): Item => ({
      value,
      ms: rarely(1 + random(8)),
      fails: rarely(true),
      lock: rarely(new WeakMap()),
      text: rarely("large ".repeat(1000)),
      padding: pick(0, 0, 0, rarely(-1), pick(0, 3000, 20_000, 40_000)),
      count: pick(0, 1, 2, rarely(40)),
    }),
  );
  return {
    items,
    target: pick("task", "actor", "group"),
    isGenerator: random(3) === 0,
    source: pick("array", "generator", "async", "stage", "stage of refs"),
    sourceFails: random(4) === 0,
    chunk: pick(1, 2, 5, 100),
    batch: pick(undefined, undefined, undefined, 1, 3),
    refs: random(3) === 0,
    ordered: random(4) > 0,
    skips: pick(0, 2, Infinity),
    leavesAfter: pick(Infinity, Infinity, 1 + random(10)),
  };
}

type Job = ReturnType<typeof randomJob>;

/** What the plain loop sees, up to its first error. With `goesOn`, everything that it could see. */
function expectedOf(job: Job, goesOn = false): string[] {
  const events: string[] = [];
  const size = job.batch ?? 1;
  let skips = job.skips;
  for (let index = 0; index < job.items.length; index += size) {
    const pieces = job.items.slice(index, index + size);
    const { value, padding = 0, count = 1 } = pieces[0]!;
    const isSent = !pieces.some(({ lock }) => lock);
    const yields = job.isGenerator && isSent && padding >= 0 ? count : 0;
    events.push(...range(yields).map(i => `${1000 * value + i}:${padding}`));
    const values = pieces.map(piece => piece.value);
    if (isSent && !pieces.some(({ fails }) => fails) && (padding >= 0 || (job.isGenerator && count === 0))) {
      if (!job.isGenerator) events.push(`${values}:${padding}`);
    } else if (goesOn) events.push(`skipped ${index}: ${values}`, `failed ${index}`);
    else if (skips-- > 0) events.push(`skipped ${index}: ${values}`);
    else return [...events, `failed ${index}`];
  }
  return [...events, job.sourceFails ? "source failed" : "end"];
}

async function observe(pool: PoolClient, job: Job, target: unknown): Promise<string[]> {
  const events: string[] = [];
  const sourceError = new Error("the source");
  let state = "new";
  function* generator() {
    state = "open";
    try {
      // One object for all items, as some parsers do it.
      const reused = {};
      for (const item of job.items) yield job.skips > 0 ? item : Object.assign(reused, item);
      if (job.sourceFails) throw sourceError;
    } finally {
      state = "closed";
    }
  }
  async function* asynchronous() {
    for (const item of generator()) yield (item as Item).ms ? await Bun.sleep(12).then(() => item) : item;
  }
  const sources: Record<string, () => unknown> = {
    array: () => job.items,
    generator,
    async: asynchronous,
    stage: () => pool.mapIterable(same, generator(), { chunk: 3 }),
    "stage of refs": () => pool.mapIterable(same, generator(), { refs: true }),
  };
  let { skips, leavesAfter } = job;
  const onError = async (error: { index: number }, given: unknown) => {
    if (skips-- <= 0) throw error;
    const pieces = await Promise.all([given].flat().map(one => (isRef(one) ? pool.get(one) : one)));
    events.push(`skipped ${error.index}: ${pieces.map(piece => (piece as Piece).value)}`);
  };
  const { chunk, batch, refs, ordered } = job;
  const options = { chunk, batch, refs, ordered, onError: skips > 0 ? onError : undefined };
  try {
    for await (const result of pool.mapIterable(
      target as typeof same,
      sources[job.source]!() as [],
      options as object,
    )) {
      expect(isRef(result)).toBe(refs);
      const { values, padding } = (isRef(result) ? await pool.get(result) : result) as Worked;
      events.push(`${values}:${(padding as Uint8Array).length}`);
      if (--leavesAfter === 0) return events;
    }
    events.push("end");
  } catch (error) {
    if (error !== sourceError && (error as { index?: number }).index === undefined) throw error;
    events.push(error === sourceError ? "source failed" : `failed ${(error as { index: number }).index}`);
  } finally {
    await until(() => state !== "open");
  }
  return events;
}

/** Actors get `placement` as further options, and some tasks `taskPlacement`. Without `hasProcesses`, nothing may crash. */
export function testMaps(
  poolOf: () => PoolClient,
  newFile: () => string,
  hasProcesses: boolean,
  placement = {},
  taskPlacement = {},
): void {
  const collector = () => {
    const errors: [name: string, index: number][] = [];
    return { errors, onError: (error: Error & { index: number }) => errors.push([error.name, error.index]) };
  };

  test("a map gives what the plain loop gives", async () => {
    const pool = poolOf();
    await using group = await Model.createGroup({ size: 2, ...placement });
    const random = randomFrom(SEED);
    for (let round = 0; round < scaled(60, 1500); round++) {
      const job = randomJob(random);
      if (job.source === "array") job.sourceFails = false;
      if (job.source.startsWith("stage")) job.items = job.items.map(item => ({ ...item, lock: undefined }));
      const placed = { work: work.with(taskPlacement), spread: spread.with(taskPlacement) };
      const owner = { task: placed, actor: [...group][0]!, group }[job.target]!;
      const events = await observe(pool, job, job.isGenerator ? owner.spread : owner.work);
      const expected = expectedOf(job);
      const isWhole = !expected.at(-1)!.startsWith("failed") && job.leavesAfter === Infinity;
      const results = expected.filter(event => /^\d/.test(event));
      const last = results[job.leavesAfter - 1];
      const seen = last === undefined ? expected : expected.slice(0, expected.indexOf(last) + 1);
      if (job.ordered) expect({ job, events }).toEqual({ job, events: seen });
      else if (isWhole) expect({ job, events: events.toSorted() }).toEqual({ job, events: expected.toSorted() });
      else
        expect({ job, strays: events.filter(one => !expectedOf(job, true).includes(one)) }).toEqual({
          job,
          strays: [],
        });
      expect(new Set(events).size).toBe(events.length);
    }
  }, 600_000);

  test("a failure cancels the later calls at once, and comes after the earlier results", async () => {
    await using model = await Model.create({ concurrency: 4, ...placement });
    const [log, gate, open] = [newFile(), newFile(), newFile()];
    const items = [
      { value: 0, log, gate },
      { value: 1, log, gate: open, fails: true },
      { value: 2, log, gate: newFile() },
    ];
    const results = poolOf().mapIterable(model.step, items);
    const first = results.next();
    await until(() => linesIn(log).length === 3);
    writeFileSync(open, "");
    await until(() => linesIn(log).includes("cancelled"));
    writeFileSync(gate, "");
    expect((await first).value).toBe(0);
    expect(await errorOf(results.next())).toMatchObject({ name: "TaskError", index: 1 });
  }, 60_000);

  test("a timeout applies to each item of a chunk", async () => {
    const items = range(9).map(value => (value === 7 ? { value, log: newFile(), gate: newFile() } : { value }));
    const { errors, onError } = collector();
    const values = await poolOf().map(step.with({ timeout: 1000 }), items, { chunk: 5, onError });
    expect([values, errors]).toEqual([[0, 1, 2, 3, 4, 5, 6, 8], [["TaskCancelledError", 7]]]);
  }, 60_000);

  test("the timeout of a generator excludes its wait for the loop, but no other", async () => {
    const pool = poolOf();
    const options = { ...taskPlacement, timeout: 1500 };
    // The map and the stream hold fewer values of this size.
    const item = { value: 0, count: 40, padding: 300_000, log: newFile(), gate: newFile() };
    const { errors, onError } = collector();
    let count = 0;
    for await (const _ of pool.mapIterable(spread.with(options), [item], { onError }))
      if (count++ === 0) await Bun.sleep(1600);
    expect([count, errors]).toEqual([40, [["TaskCancelledError", 0]]]);
  }, 60_000);

  test("chunks don't change the order of an actor's calls", async () => {
    await using model = await Model.create(placement);
    const items = range(20).map(value => ({ value, fails: value === 1, padding: value % 7 === 0 ? 40_000 : 0 }));
    const sums = await poolOf().map(model.accumulate, items, { chunk: 5, onError() {} });
    expect(sums.map(({ values }) => values[0])).toEqual([
      0,
      ...range(20)
        .slice(2)
        .map(n => (n * (n + 1)) / 2 - 1),
    ]);
  }, 60_000);

  test("onError gets no error of an argument or a signal", async () => {
    const pool = poolOf();
    const { errors, onError } = collector();
    const failed = step.submit({ value: 0, fails: true });
    expect(await errorOf(pool.map(same, [1, failed], { onError }))).toMatchObject({ task: "step" });
    expect(await errorOf(pool.map(work, [failed as never], { batch: 2, onError }))).toMatchObject({ task: "step" });
    expect(await errorOf(pool.map(same as never, [1], { args: [failed] as never, onError }))).toMatchObject({
      task: "step",
    });
    const [stop, log] = [new AbortController(), newFile()];
    const stopped = errorOf(pool.map(step, [{ value: 0, log, gate: newFile() }], { signal: stop.signal, onError }));
    await until(() => linesIn(log).length > 0);
    stop.abort("enough");
    expect(await stopped).toMatchObject({ name: "TaskCancelledError", cause: "enough" });
    expect(errors).toEqual([]);
  }, 60_000);

  if (!hasProcesses) return;

  test("an item that crashes in a chunk fails alone, and no item runs twice", async () => {
    await using group = await Model.createGroup({ size: 1, restarts: 1, ...placement });
    for (const [target, name] of [
      [step, "WorkerDiedError"],
      [group.step as never, "ActorDiedError"],
    ] as const) {
      const items = range(12).map(value => ({ value, log: newFile(), deaths: value === 7 ? Infinity : 0 }));
      const { errors, onError } = collector();
      const values = await Array.fromAsync(poolOf().mapIterable(target, items, { chunk: 5, onError }));
      expect([values, errors]).toEqual([range(12).filter(value => value !== 7), [[name, 7]]]);
      expect(items.map(({ log }) => linesIn(log).length)).toEqual(items.map(() => 1));
    }
  }, 60_000);

  test("each item of an idempotent chunk has its own retries", async () => {
    const items = range(5).map(value => ({ value, log: newFile(), deaths: [0, 1, 0, 1, Infinity][value]! }));
    const { errors, onError } = collector();
    expect(await poolOf().map(sureStep, items, { chunk: 5, onError })).toEqual(range(4));
    expect(errors).toEqual([["WorkerDiedError", 4]]);
  }, 60_000);

  test("a group without actors ends the job", async () => {
    await using group = await Model.createGroup({ size: 1, ...placement });
    const items = range(9).map(value => ({ value, log: newFile(), deaths: value === 2 ? Infinity : 0 }));
    const { errors, onError } = collector();
    const error = await errorOf(Array.fromAsync(poolOf().mapIterable(group.step, items, { onError })));
    expect(error).toBeInstanceOf(ActorDiedError);
    expect([error.index, errors]).toEqual([3, [["ActorDiedError", 2]]]);
  }, 60_000);
}
