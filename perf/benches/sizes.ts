/**
 * Throughput of put, get and memcpy by size. Gets are measured both for an array that the process is already using and
 * for one that it is not. The largest size shows the benefit of zero-copy sharing. The limit is the fastest copy
 * method at each size. For a put that may use several cores, that includes copies on all cores.
 */

import { ptr } from "bun:ffi";
import { do_not_optimize } from "mitata";
import { formatBytes } from "../../src/base/units/size-text.ts";
import { destroyStore, newStore, quick } from "../run/bench.ts";
import { type copies, copy, MIN_PARALLEL_PUT_BYTES, PARALLEL_COPIES } from "../run/limits.ts";
import { report } from "../run/report.ts";
import { inRounds } from "../run/rounds.ts";
import type { Batch } from "../run/slice.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

type Method = keyof typeof copies;

/**
 * The largest object size. It is smaller in a quick run, because faulting the pages in takes longer than the
 * measurement.
 */
const MAX_BYTES = quick ? 2 ** 26 : 2 ** 30;
const SERIAL_COPIES = ["memcpy", "non-temporal stores"] as const;
const ROUNDS = quick ? 30 : 60;

/** Each measured size is this many times the previous one. */
const STEP = quick ? 16 : 4;

for (let bytes = 64; bytes <= MAX_BYTES; bytes *= STEP) await measure(bytes);

/** Measures one object size. The store has room for four objects: one to put, two to get, and the memcpy target. */
async function measure(bytes: number): Promise<void> {
  const store = newStore({ capacity: Math.max(64 * 2 ** 20, Math.ceil(4.3 * bytes)) });
  const source = new Uint8Array(bytes).fill(7);
  const ref = store.put(source, { pin: true });
  const held = store.peek(ref);
  const unheld = store.allocateUnsafe(Uint8Array, bytes).seal();
  const draft = store.allocateUnsafe(Uint8Array, bytes);
  const [to, from] = [ptr(draft.view), ptr(source)];
  const parallel = bytes < MIN_PARALLEL_PUT_BYTES ? [] : PARALLEL_COPIES;
  const copyBatch = (method: Method) => (count: number) => {
    for (let i = 0; i < count; i++) copy(to, from, bytes, method);
  };
  const copyBatches = Object.fromEntries([...SERIAL_COPIES, ...parallel].map(method => [method, copyBatch(method)]));
  const times = await inRounds(
    {
      put: count => {
        for (let i = 0; i < count; i++) store.free(store.put(source));
      },
      get: count => {
        for (let i = 0; i < count; i++) do_not_optimize(store.peek(ref));
      },
      lease: count => {
        for (let i = 0; i < count; i++) {
          using lease = store.lease(unheld);
          do_not_optimize(lease.value);
        }
      },
      ...(copyBatches as Record<Method, Batch>),
    },
    bytes > 2 ** 26 ? Math.ceil(ROUNDS / 5) : ROUNDS,
  );
  draft.abort();
  do_not_optimize(held);
  destroyStore(store);
  const speeds = (ns: readonly number[]) => sampleOf(ns.map(value => bytes / value));
  const fastest = (methods: readonly Method[]) =>
    methods.toSorted((a, b) => speeds(times[b]).median - speeds(times[a]).median)[0]!;
  const resultOf = (line: "put" | "get" | "lease") => {
    const isParallel = line === "put" && parallel.length > 0;
    const best = fastest(isParallel ? [...SERIAL_COPIES, ...parallel] : SERIAL_COPIES);
    return {
      unit: "GB/s",
      measured: speeds(times[line]),
      limit: { what: best, measured: speeds(times[best]) },
      ratio: sampleOf(quotients(times[best], times[line])),
      ...(isParallel && { allCores: speeds(times[fastest(parallel)]).median }),
    };
  };
  for (const [line, about] of [
    ["put", "put, freed at once"],
    ["get", "get of a held array: bytes made readable"],
    ["lease", "lease of an array not held, and its end: bytes made readable"],
  ] as const) {
    report({ what: `${about}, ${formatBytes(bytes, "short")}`, ...resultOf(line), point: { line, bytes } });
  }
  if (bytes === MAX_BYTES) {
    for (const [line, about] of [
      ["lease", "zero-copy: bytes that a get makes readable"],
      ["put", "zero-copy: bytes that a put makes shareable"],
    ] as const) {
      report({ what: `${about}, ${formatBytes(bytes, "short")}`, ...resultOf(line) });
    }
  }
  report({
    what: `memcpy, ${formatBytes(bytes, "short")}`,
    unit: "GB/s",
    measured: speeds(times.memcpy),
    point: { line: "memcpy", bytes },
  });
}
