/**
 * Batches through `pool.mapIterable` and a group of actors. The baseline is the loop that one would write by hand, with
 * two calls in flight for each of the same actors. Uneven batches block without using a processor, so two cores can stand
 * in for sixteen.
 */
import { rounds, times } from "../run/bench.ts";
import { against, report } from "../run/report.ts";
import { Model, prepare } from "../tasks/batches.ts";
import { openPool } from "../tasks/pool.ts";

const BY_HAND = "a loop written by hand";
const MIB_LENGTH = 2 ** 18;
const PIPELINE_MIB = 32;
const ACTORS = 16;

const range = (length: number) => Array.from({ length }, (_, i) => i);

{
  await using pool = await openPool({ workers: 1, capacity: "1GiB" });
  await using models = await Model.createGroup({ size: 2 });
  for (const [size, length, count] of [
    ["256 B", 64, times(20_000)],
    ["1 MiB", MIB_LENGTH, times(2000)],
  ] as const) {
    const batches: Float32Array[] = Array(count).fill(new Float32Array(length).fill(1));
    const { streamed, byHand } = await ratesOf(count, {
      streamed: () => drain(pool.mapIterable(models.call.predict, batches, { ordered: false })),
      byHand: () => inLanes([...models], batches, (model, batch) => model.predict(batch)),
    });
    report({ what: `batches of ${size} through a group of 2`, ...against(BY_HAND, "calls/s", streamed, byHand) });
  }

  await using many = await Model.createGroup({ size: ACTORS });
  const blocks = range(times(1000, 500)).map(i => (i % 23 === 7 ? 200 : 20));
  const freeAt = range(ACTORS).map(() => 0);
  for (const ms of blocks) freeAt[freeAt.indexOf(Math.min(...freeAt))]! += ms;
  const { streamed } = await ratesOf(blocks.length, {
    streamed: () => drain(pool.mapIterable(many.call.block, blocks)),
  });
  const ideal = streamed.map(() => (1000 * blocks.length) / Math.max(...freeAt));
  report({
    what: `uneven batches in order through a group of ${ACTORS}`,
    ...against("an ideal scheduler", "calls/s", streamed, ideal),
  });
}

{
  await using pool = await openPool({ workers: 1, capacity: PIPELINE_MIB * 2 ** 20 });
  await using models = await Model.createGroup({ size: 2 });
  const items = range(10 * PIPELINE_MIB);
  const { streamed, byHand } = await ratesOf(items.length, {
    streamed: async () => {
      const features = pool.mapIterable(prepare, items, { args: [MIB_LENGTH], refs: true });
      const start = performance.now();
      await drain(pool.mapIterable(models.call.predict, features, { ordered: false }));
      const { core, at } = pool.store.internals.segment;
      if (core.plasmid_overflow_age(at) < performance.now() - start) throw new Error("the pipeline has overflowed");
    },
    byHand: () =>
      inLanes([...models], items, async (model, item) => {
        using features = prepare.submit(item, MIB_LENGTH);
        await model.predict(features);
      }),
  });
  const what = "a task and a group over ten times the store, in batches of 1 MiB";
  report({ what, ...against(BY_HAND, "calls/s", streamed, byHand) });
}

/** Runs the variants in turn, and returns the items per second of each in every round. */
async function ratesOf<Name extends string>(
  count: number,
  variants: Record<Name, () => Promise<unknown>>,
): Promise<Record<Name, number[]>> {
  const names = Object.keys(variants) as Name[];
  const rates = Object.fromEntries(names.map(name => [name, [] as number[]])) as Record<Name, number[]>;
  for (const round of rounds(3, 1)) {
    for (const name of names) {
      const start = performance.now();
      await variants[name]();
      if (round >= 0) rates[name].push((1000 * count) / (performance.now() - start));
    }
  }
  return rates;
}

async function drain(results: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of results);
}

/** Keeps two calls in flight for each actor. */
function inLanes<A, T>(actors: A[], items: T[], call: (actor: A, item: T) => Promise<unknown>): Promise<unknown> {
  const rest = items.values();
  const lane = async (actor: A) => {
    for (const item of rest) await call(actor, item);
  };
  return Promise.all([...actors, ...actors].map(lane));
}
