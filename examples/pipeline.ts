// A pipeline of generators: each stage runs in its own process, and starts as soon as the previous one yields a value.
// Run: node examples/pipeline.ts
// Output:
//   warm: station 1 had 25.5 degrees
//   warm: station 4 had 27 degrees
//   warm: station 2 had 31 degrees
import { isWorker, Pool, type RefStream, task } from "plasmid-store/tasks";

interface Reading {
  station: number;
  degrees: number;
}

const TABLE = "1,25.5\n2,19\nbroken\n3,12.5\n4,27\n1,20\n2,31";

// A generator task streams its results. Backpressure keeps it at most 32 values ahead of its consumer.
const readLines = task(import.meta, "readLines", function* (table: string) {
  yield* table.split("\n");
});

const parse = task(import.meta, "parse", async function* (lines: RefStream<string>): AsyncGenerator<Reading> {
  for await (const ref of lines) {
    const [station, degrees] = (await Pool.current.get(ref)).split(",").map(Number) as [number, number];
    if (degrees !== undefined) yield { station, degrees };
  }
});

const findWarm = task(import.meta, "findWarm", async function* (readings: RefStream<Reading>) {
  for await (const ref of readings) {
    const { station, degrees } = await Pool.current.get(ref);
    if (degrees > 25) yield `station ${station} had ${degrees} degrees`;
  }
});

if (!isWorker) {
  await using pool = await Pool.open("pipeline", { workers: 3, capacity: "16MiB", lifetime: "last-close" });
  for await (const ref of findWarm.submit(parse.submit(readLines.submit(TABLE)))) {
    console.log(`warm: ${await pool.get(ref)}`);
  }
}
