/** Gets 800 MB (200 MB in a quick run) in a new process and sums it, compared with a local array and a file. */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { destroyStore, directory, newStore, quick, times } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { flightDoubles } from "../run/flights.ts";
import { report } from "../run/report.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const VALUES = quick ? 25_000_000 : 100_000_000;
const name = "flights";
const file = join(directory, name);
const store = newStore({ capacity: "1000MB" });
{
  const values = await flightDoubles(VALUES);
  store.put(values, { name, pin: true });
  writeFileSync(file, values);
}

async function once(...args: string[]): Promise<{ ms: number; localMs: number; total: number }> {
  await using summer = new Child("summer", args);
  return await summer.receive();
}

const gets: number[] = [];
const locals: number[] = [];
const files: number[] = [];
for (let i = 0; i < times(7); i++) {
  const shared = await once("store", store.name, name);
  const read = await once("file", file);
  if (shared.total !== read.total) throw new Error("the sums differ");
  gets.push(shared.ms);
  locals.push(shared.localMs);
  files.push(read.ms);
}
destroyStore(store);
rmSync(file);

const toLocal = sampleOf(quotients(locals, gets));
report({
  what: `get + sum of ${(VALUES * 8) / 1e6} MB, fresh process`,
  unit: "ms",
  measured: sampleOf(gets),
  limit: { what: "sum, warm local array", measured: sampleOf(locals) },
  ratio: toLocal,
});
const toFile = sampleOf(quotients(files, gets));
report({
  what: "  the same beside a file in /dev/shm",
  unit: "ms",
  measured: sampleOf(gets),
  limit: { what: "read into a buffer, then sum", measured: sampleOf(files) },
  ratio: toFile,
});
