/**
 * Measures a working set of three times the store's capacity, so two thirds are on disk. Each step reads the oldest
 * object, frees it and puts a new one. The baseline is plain file I/O of the same volume in the same directory. The
 * baseline's buffers are as large as the store in total, because one small buffer would stay in the CPU cache.
 */
import { closeSync, mkdirSync, openSync, readSync, unlinkSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { ObjectRef } from "../../src/index.ts";
import { destroyStore, diskDirectory as directory, newStore, quick, times } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const BYTES = 1 << 20;
const CAPACITY = (quick ? 16 : 64) * BYTES;
const COUNT = (3 * CAPACITY) / BYTES;

mkdirSync(directory, { recursive: true, mode: 0o700 });
const source = new Uint8Array(BYTES).map((_, i) => i * 31);
const store = newStore({ capacity: CAPACITY, spill: directory });
const refs: ObjectRef<Uint8Array>[] = Array.from({ length: COUNT }, () => store.put(source, { pin: true }));
const files = Array.from({ length: COUNT }, (_, i) => join(directory, `plain-${i}`));
const memory = new Uint8Array(CAPACITY).fill(1);
const chunk = (i: number) => memory.subarray((i * BYTES) % CAPACITY, ((i * BYTES) % CAPACITY) + BYTES);

function write(i: number): void {
  const fd = openSync(files[i]!, "w", 0o600);
  writeSync(fd, chunk(i));
  closeSync(fd);
}

/** Reads and replaces every object in the store once, and returns the milliseconds taken. */
function spilled(): number {
  const start = performance.now();
  for (let i = 0; i < COUNT; i++) {
    {
      using lease = store.lease(refs[i]!);
      if (lease.value[BYTES - 1] !== source[BYTES - 1]) throw new Error("the store returned the wrong bytes");
    }
    store.free(refs[i]!);
    refs[i] = store.put(source, { pin: true });
  }
  return performance.now() - start;
}

/** The baseline: reads and replaces every plain file once, and returns the milliseconds taken. */
function plain(): number {
  const start = performance.now();
  for (let i = 0; i < COUNT; i++) {
    const fd = openSync(files[i]!, "r");
    readSync(fd, chunk(i));
    closeSync(fd);
    unlinkSync(files[i]!);
    write(i);
  }
  return performance.now() - start;
}

for (let i = 0; i < COUNT; i++) write(i);
spilled();
plain();
const ours: number[] = [];
const theirs: number[] = [];
for (let i = 0; i < times(9); i++) {
  ours.push(spilled());
  theirs.push(plain());
}
destroyStore(store);

const ratio = sampleOf(quotients(theirs, ours));
report({
  what: `${COUNT} MiB through a store of ${CAPACITY / BYTES} MiB that spills`,
  unit: "ms",
  bytes: COUNT * BYTES,
  measured: sampleOf(ours),
  limit: { what: "plain reads and writes", measured: sampleOf(theirs) },
  ratio,
});
