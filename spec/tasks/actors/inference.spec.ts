/** The error paths of examples/inference.ts. spec/examples.spec.ts checks its output. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { Actor, type ActorGroup, Pool } from "plasmid-store/tasks";
import { type Batch, FLIGHTS, Model, readBatches, type Scorer, score } from "../../../examples/inference.ts";
import { directory, freshName } from "../../store/fresh.ts";
import { hasOverflowed } from "../../support/overflow.ts";
import { until } from "../../support/until.ts";

let pool: Pool;
let models: ActorGroup<Scorer>;

beforeAll(async () => {
  pool = await Pool.open(freshName(), { workers: 1, capacity: "4MiB", lifetime: "last-close", directory });
  models = await Model.createGroup({ size: 2, args: [FLIGHTS], restarts: 3, idempotent: true });
}, 60_000);
afterAll(() => pool.close());

function source(change: (batch: Batch, index: number) => void = () => undefined) {
  const state = { count: 0, isClosed: false };
  async function* batches() {
    try {
      for await (const batch of readBatches(FLIGHTS, 500)) {
        change(batch, state.count++);
        yield batch;
      }
    } finally {
      state.isClosed = true;
    }
  }
  return Object.assign(state, { batches: batches() });
}

test("scores every flight once although an actor is killed", async () => {
  const [{ pid }] = (await Actor.list()) as [Awaited<ReturnType<typeof Actor.list>>[0]];
  let flights = 0;
  for await (const { risks } of score(pool, models, source().batches)) {
    flights += risks.length;
    if (flights === 10_000) process.kill(pid, "SIGKILL");
  }
  expect(flights).toBe(200_000);
  expect(hasOverflowed(pool.store as never)).toBe(false);
  await until(async () => (await Actor.list()).some(({ restarts }) => restarts === 1));
}, 60_000);

test("names the batch that fails, and closes the file", async () => {
  const broken = source((batch, index) => void (index === 17 && batch.time.fill(Number.NaN)));
  const error = await Array.fromAsync(score(pool, models, broken.batches)).catch(error => error);
  expect(error).toMatchObject({ name: "TaskError", task: "prepare", index: 17, cause: { name: "RangeError" } });
  expect(broken.isClosed).toBe(true);
  expect(broken.count).toBeLessThan(400);
}, 60_000);

test("stops reading when the loop is left, and leaves no work", async () => {
  const all = source();
  for await (const _ of score(pool, models, all.batches)) break;
  await until(() => all.isClosed && pool.progress().running + pool.progress().waiting === 0);
  expect(all.count).toBeLessThan(400);
  await models[Symbol.asyncDispose]();
  expect(await Actor.list()).toEqual([]);
}, 60_000);
