/**
 * A put of 800 MB (200 MB in a quick run) into a new store. The baseline is the time to page in the same amount of new
 * memory.
 */
import { ptr } from "bun:ffi";
import { join } from "node:path";
import { destroyStore, directory, newStore, quick, times } from "../run/bench.ts";
import { flightDoubles } from "../run/flights.ts";
import { freshMs } from "../run/limits.ts";
import { report } from "../run/report.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const BYTES = quick ? 200_000_000 : 800_000_000;
const SIZE = `${BYTES / 1e6} MB`;
const source = await flightDoubles(BYTES / 8);

function put(): number {
  const store = newStore({ capacity: "1000MB" });
  const start = performance.now();
  store.put(source);
  const ms = performance.now() - start;
  destroyStore(store);
  return ms;
}

const file = join(directory, "fresh");
const puts: number[] = [];
const touches: number[] = [];
const copies: number[] = [];
put();
for (let i = 0; i < times(9); i++) {
  puts.push(put());
  touches.push(freshMs(file, BYTES, null));
  copies.push(freshMs(file, BYTES, ptr(source)));
}

report({
  what: `put of ${SIZE}, fresh pages`,
  unit: "ms",
  bytes: BYTES,
  measured: sampleOf(puts),
  limit: { what: "touching the pages", measured: sampleOf(touches) },
  ratio: sampleOf(quotients(touches, puts)),
});
report({
  what: "  the same, versus a copy into a fresh mapping",
  unit: "ms",
  bytes: BYTES,
  measured: sampleOf(puts),
  limit: { what: "memcpy", measured: sampleOf(copies) },
  ratio: sampleOf(quotients(copies, puts)),
});
