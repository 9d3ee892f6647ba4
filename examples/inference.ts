// A batch job: files of flights stream through a generator and a group of actors, which predict the risk of a delay.
// A file or a batch that fails is reported and skipped.
// With Pool.connect in a cluster, the same actors run on the nodes that have GPUs, and move if one is lost.
// It needs the package vega-datasets.
// Run: node examples/inference.ts
// Output:
//   Skipped item 2: SyntaxError
//   5548 flights with a high risk: 31% were late
//   11452 flights with a low risk: 18% were late
import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { type ActorGroup, actor, isWorker, Pool, task } from "plasmid-store/tasks";

export const dataFile = (name: string) =>
  fileURLToPath(new URL(`../data/${name}`, import.meta.resolve("vega-datasets")));

/** The date has the form "2001/01/31 06:55", the distance is in miles, and the delay in minutes. */
type Flight = { date: string; distance: number; delay: number };

/** For each of a few hundred flights, its class by hour and distance, and whether it was more than 15 minutes late. */
export type Page = Record<"classes" | "isLate", Uint8Array>;

const classOf = ({ date, distance }: Flight) => 4 * Number(date.slice(11, 13)) + Math.min(3, distance >> 9);

const split = task(import.meta, "split", async function* (file: string): AsyncGenerator<Page> {
  const flights: Flight[] = JSON.parse(await readFile(file, "utf8"));
  for (let at = 0; at < flights.length; at += 250) {
    const page = flights.slice(at, at + 250);
    yield { classes: Uint8Array.from(page, classOf), isLate: Uint8Array.from(page, ({ delay }) => Number(delay > 15)) };
  }
});

export class Scorer {
  risks = new Float32Array();

  /** Fits the model to a file. A real one would load its weights onto `taskContext().resources.gpu[0]`. */
  static async load(file: string): Promise<Scorer> {
    const [late, all] = [new Float32Array(96), new Float32Array(96)];
    for await (const { classes, isLate } of split.run(file)) {
      for (const [i, one] of classes.entries()) {
        late[one]! += isLate[i]!;
        all[one]!++;
      }
    }
    return Object.assign(new Scorer(), { risks: late.map((count, i) => count / (all[i] || 1)) });
  }

  predict(pages: Page[]): { risks: Float32Array; isLate: Uint8Array } {
    const join = (column: keyof Page) => Buffer.concat(pages.map(page => page[column]));
    return { risks: Float32Array.from(join("classes"), one => this.risks[one]!), isLate: join("isLate") };
  }
}

export const Model = actor(import.meta, "Model", Scorer, { create: Scorer.load });

type OnError = (error: Error & { index: number }) => unknown;

/** Each actor reads its pages from where `split` has stored them. */
export function score(
  pool: Pool,
  models: ActorGroup<Scorer>,
  files: Iterable<string>,
  onError: OnError,
  timeout = 30_000,
) {
  const pages = pool.mapIterable(split, files, { refs: true, onError });
  return pool.mapIterable(models.with({ timeout }).call.predict, pages, { batch: 8, onError });
}

if (import.meta.main && !isWorker) {
  const settings = { workers: 1, resources: { gpu: 2 }, capacity: "4MiB", lifetime: "last-close" } as const;
  await using pool = await Pool.open("inference", settings);
  const each = { args: [dataFile("flights-20k.json")] as [string], resources: { gpu: 1 }, restarts: Infinity };
  await using models = await Model.createGroup({ size: 2, idempotent: true, ...each });

  // One of them is not JSON.
  const files = ["flights-2k.json", "flights-5k.json", "flights-airport.csv", "flights-10k.json"].map(dataFile);
  const onError: OnError = ({ index, cause }) => console.log(`Skipped item ${index}: ${(cause as Error)?.name}`);
  const counts = { high: { flights: 0, late: 0 }, low: { flights: 0, late: 0 } };
  for await (const { risks, isLate } of score(pool, models, files, onError)) {
    for (const [i, risk] of risks.entries()) {
      const count = risk > 0.25 ? counts.high : counts.low;
      count.flights++;
      count.late += isLate[i]!;
    }
  }
  for (const [risk, { flights, late }] of Object.entries(counts))
    console.log(`${flights} flights with a ${risk} risk: ${Math.round((100 * late) / flights)}% were late`);
}
