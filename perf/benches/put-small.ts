/** `put(0)` in a store full of evictable objects, without keeping the ref. The time includes garbage collection. */
import { type Pointer, ptr, toArrayBuffer } from "bun:ffi";
import { do_not_optimize } from "mitata";
import { destroyStore, newStore, times } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { formatNumber } from "../stats/format.ts";
import { exactly, quotients, sampleOf } from "../stats/sample.ts";

const CHUNK = 20_000;
const store = newStore({ capacity: "64MiB" });
const backing = new Uint8Array(8);
const at = ptr(backing);
const viewOf = toArrayBuffer as (at: Pointer, offset: number, bytes: number) => ArrayBuffer;

function puts(): number {
  const start = performance.now();
  for (let i = 0; i < CHUNK; i++) store.put(0);
  return performance.now() - start;
}

// The baseline: creates one ArrayBuffer through FFI per iteration. Every ref needs one, to be released by the GC.
function buffers(): number {
  const start = performance.now();
  for (let i = 0; i < CHUNK; i++) do_not_optimize(viewOf(at, 0, 1));
  return performance.now() - start;
}

while (store.stats().evictedTotal === 0) for (let i = 0; i < CHUNK; i++) store.put(0, { pin: false });
puts();
const before = store.stats().evictedTotal;
const putMs: number[] = [];
const bufferMs: number[] = [];
const chunks = times(10_000_000 / CHUNK);
for (let i = 0; i < chunks; i++) {
  putMs.push(puts());
  bufferMs.push(buffers());
}
const evicted = store.stats().evictedTotal - before;
destroyStore(store);

const all = (chunks * CHUNK * 1e3) / putMs.reduce((a, b) => a + b);
const rates = (ms: readonly number[]) => sampleOf(ms.map(value => (CHUNK * 1e3) / value));
report({
  what: `put(0), ref dropped, 64 MiB store: ${formatNumber(chunks * CHUNK)} of them`,
  unit: "/s",
  measured: exactly(all),
  limit: { what: "creating an FFI ArrayBuffer", measured: rates(bufferMs) },
  ratio: sampleOf(quotients(bufferMs, putMs)),
  note: `chunks of ${formatNumber(CHUNK)}: ${formatNumber(rates(putMs).low)}..${formatNumber(rates(putMs).high)}/s; ${formatNumber(evicted)} evicted`,
});
