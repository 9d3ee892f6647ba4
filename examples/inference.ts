// A batch job: 200,000 flights stream through a task and a group of actors, which predict the risk of a delay.
// With Pool.connect in a cluster, the same actors run on the nodes that have GPUs, and move if one is lost.
// It needs the packages vega-datasets and @uwdata/flechette.
// Run: node examples/inference.ts
// Output:
//   47066 flights with a high risk: 30% were late
//   152934 flights with a low risk: 19% were late
import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { tableFromIPC } from "@uwdata/flechette";
import { type ActorGroup, actor, isWorker, Pool, task } from "plasmid-store/tasks";

export const FLIGHTS = fileURLToPath(new URL("../data/flights-200k.arrow", import.meta.resolve("vega-datasets")));

/** Columns of flights: the hour of departure, the distance in miles, and the delay in minutes. */
export type Batch = Record<"time" | "distance" | "delay", Float32Array>;

/** For each flight, its class by hour and distance, and whether it was more than 15 minutes late. */
type Features = Record<"classes" | "isLate", Uint8Array>;

export async function* readBatches(file: string, rows = 5000): AsyncGenerator<Batch> {
  const table = tableFromIPC(await readFile(file));
  const [time, distance, delay] = ["time", "distance", "delay"].map(name => table.getChild(name).toArray());
  for (let at = 0; at < table.numRows; at += rows) {
    const part = (column: unknown) => Float32Array.from((column as Float32Array).subarray(at, at + rows));
    yield { time: part(time), distance: part(distance), delay: part(delay) };
  }
}

const prepare = task(import.meta, "prepare", ({ time, distance, delay }: Batch): Features => {
  if (time.some(hour => !(hour >= 0 && hour <= 24))) throw new RangeError("a time of day is invalid");
  const classes = Uint8Array.from(time, (hour, i) => 8 * Math.floor(hour) + Math.min(7, distance[i]! >> 8));
  return { classes, isLate: Uint8Array.from(delay, minutes => Number(minutes > 15)) };
});

export class Scorer {
  readonly #risks: Float32Array;

  private constructor(risks: Float32Array) {
    this.#risks = risks;
  }

  /** Fits the model to every tenth flight. A real one would load its weights onto `taskContext().resources.gpu[0]`. */
  static async load(file: string): Promise<Scorer> {
    const [late, all] = [new Float32Array(256), new Float32Array(256)];
    for await (const batch of readBatches(file)) {
      const { classes, isLate } = prepare.run(batch);
      for (let i = 0; i < classes.length; i += 10) {
        late[classes[i]!]! += isLate[i]!;
        all[classes[i]!]!++;
      }
    }
    return new Scorer(late.map((count, i) => count / (all[i] || 1)));
  }

  predict({ classes, isLate }: Features): { risks: Float32Array; isLate: Uint8Array } {
    return { risks: Float32Array.from(classes, one => this.#risks[one]!), isLate };
  }
}

export const Model = actor(import.meta, "Model", Scorer, { create: Scorer.load });

/** Each actor reads its batch in place, from where `prepare` has stored it. */
export function score(pool: Pool, models: ActorGroup<Scorer>, batches: AsyncIterable<Batch>) {
  const features = pool.mapIterable(prepare, batches, { refs: true });
  return pool.mapIterable(models.call.predict, features, { ordered: false });
}

if (import.meta.main && !isWorker) {
  const settings = { workers: 1, resources: { gpu: 2 }, capacity: "4MiB", lifetime: "last-close" } as const;
  await using pool = await Pool.open("inference", settings);
  const each = { args: [FLIGHTS] as [string], resources: { gpu: 1 }, restarts: 3 };
  await using models = await Model.createGroup({ size: 2, idempotent: true, ...each });

  const counts = { high: { flights: 0, late: 0 }, low: { flights: 0, late: 0 } };
  for await (const { risks, isLate } of score(pool, models, readBatches(FLIGHTS))) {
    for (const [i, risk] of risks.entries()) {
      const count = risk > 0.25 ? counts.high : counts.low;
      count.flights++;
      count.late += isLate[i]!;
    }
  }
  for (const [risk, { flights, late }] of Object.entries(counts))
    console.log(`${flights} flights with a ${risk} risk: ${Math.round((100 * late) / flights)}% were late`);
}
