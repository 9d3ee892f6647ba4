/**
 * Repeatedly gets an array from the store, releasing it in between, and reports each get's time in µs. Arguments: mode,
 * store, name, count. Mode `get` calls `store.get`. Mode `bare` is the baseline, which only wraps the same bytes in an
 * ArrayBuffer through FFI.
 */
import { type Pointer, ptr, toArrayBuffer } from "bun:ffi";
import { writeSync } from "node:fs";
import type { View } from "../../../src/store/write/draft.ts";
import { openStore, times as repetitions } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";
import { FROM_HERE, TO_HERE } from "./marks.ts";

const [mode, storeName, name, count] = process.argv.slice(2) as ["get" | "bare", string, string, string];
using store = openStore(storeName);
const ref = store.find<View>(name)!;
const times = new Float64Array(Number(count));
const held = mode === "bare" ? await store.get(ref) : null;
const at = held === null ? null : (ptr(held) as Pointer);
const bytes = held === null ? 0 : held.byteLength;

const fetch = at === null ? () => store.get(ref) : async () => new Uint8Array(toArrayBuffer(at, 0, bytes));

async function get(): Promise<number> {
  const start = performance.now();
  const view = await fetch();
  const elapsed = performance.now() - start;
  if (view.length === 0) throw new Error("the array is empty");
  // Detaches the buffer, so that the next get is a first read again.
  view.buffer.transfer();
  return elapsed * 1e3;
}

for (let i = 0; i < repetitions(2_000, 500); i++) await get();
writeSync(2, FROM_HERE);
const start = performance.now();
for (let i = 0; i < times.length; i++) times[i] = await get();
const ms = performance.now() - start;
writeSync(2, TO_HERE);
respond({ ms, times: Array.from(times) });
