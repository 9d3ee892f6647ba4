/** The error paths of examples/inference.ts. spec/examples.spec.ts checks its output. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Actor, type ActorGroup, Pool } from "plasmid-store/tasks";
import { dataFile, type Scorer, score } from "../../../examples/inference.ts";
import { directory, freshName } from "../../store/fresh.ts";
import { hasOverflowed } from "../../support/overflow.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { FaultyModel } from "../faulty-scorer.ts";

/** Its 2,000 flights are exactly one batch. */
const GOOD = dataFile("flights-2k.json");

let pool: Pool;
let models: ActorGroup<Scorer>;

beforeAll(async () => {
  pool = await Pool.open(freshName(), { workers: 1, capacity: "4MiB", lifetime: "last-close", directory });
  models = await FaultyModel.createGroup({ size: 2, args: [GOOD], restarts: Infinity, idempotent: true });
}, 60_000);
afterAll(() => pool.close());

const rethrow = (error: Error) => Promise.reject(error);

function source(count: number, brokenAt = -1) {
  const state = { count: 0, isClosed: false };
  function* files() {
    try {
      while (state.count < count) yield state.count++ === brokenAt ? dataFile("flights-airport.csv") : GOOD;
    } finally {
      state.isClosed = true;
    }
  }
  return Object.assign(state, { files: files() });
}

test("scores every flight once although an actor is killed", async () => {
  const [{ pid }] = (await Actor.list()) as [Awaited<ReturnType<typeof Actor.list>>[0]];
  let flights = 0;
  for await (const { risks } of score(pool, models, source(50).files, rethrow)) {
    flights += risks.length;
    if (flights === 10_000) process.kill(pid, "SIGKILL");
  }
  expect(flights).toBe(100_000);
  expect(hasOverflowed(pool.store as never)).toBe(false);
  await until(async () => (await Actor.list()).some(({ restarts }) => restarts === 1));
}, 60_000);

test("skips an item that throws, one that crashes and one that is stuck", async () => {
  using folder = temporaryFolder("flights");
  const withHour = (hour: number) => {
    const file = join(folder.path, `${hour}.json`);
    const flights = JSON.parse(readFileSync(GOOD, "utf8"));
    writeFileSync(file, JSON.stringify(flights.with(700, { date: `2001/01/01 ${hour}:00`, distance: 0, delay: 0 })));
    return file;
  };
  const files = [GOOD, dataFile("flights-airport.csv"), withHour(25), GOOD, withHour(26), GOOD];
  const errors: unknown[] = [];
  const onError = ({ name, index }: Error & { index: number }) => errors.push([name, index]);
  const batches = await Array.fromAsync(score(pool, models, files, onError, 2000));
  expect(errors).toEqual([
    ["TaskError", 1],
    ["ActorDiedError", 8],
    ["TaskCancelledError", 24],
  ]);
  expect(batches.map(({ risks }) => risks.length)).toEqual([2000, 2000, 2000]);
  // The stuck actor has been replaced.
  for (const model of models) await until(() => model.predict([]).then(Boolean, () => false));
}, 60_000);

test("names the file that fails after the results of the earlier ones, and closes the source", async () => {
  const broken = source(Infinity, 17);
  let count = 0;
  const error = await Array.fromAsync(score(pool, models, broken.files, rethrow), () => count++).catch(error => error);
  expect(error).toMatchObject({ name: "TaskError", task: "split", index: 17, cause: { name: "SyntaxError" } });
  expect([count, broken.isClosed]).toEqual([17, true]);
}, 60_000);

test("stops reading when the loop is left, and leaves no work", async () => {
  const all = source(Infinity);
  for await (const _ of score(pool, models, all.files, rethrow)) break;
  await until(() => all.isClosed && pool.progress().running + pool.progress().waiting === 0);
  expect(all.count).toBeLessThan(400);
  await models[Symbol.asyncDispose]();
  expect(await Actor.list()).toEqual([]);
}, 60_000);
