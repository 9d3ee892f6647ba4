/**
 * A child process that sums a large array and reports the time taken. Arguments: `store <store> <name>` or `file
 * <path>`. In `store` mode it also times the sum of a local array.
 */
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { openStore } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";

function sum(values: Float64Array): number {
  let total = 0;
  for (let i = 0; i < values.length; i++) total += values[i]!;
  return total;
}

function timed<T>(work: () => T): [number, T] {
  const start = performance.now();
  const result = work();
  return [performance.now() - start, result];
}

function readWhole(path: string): Float64Array {
  const fd = openSync(path, "r");
  const bytes = Buffer.allocUnsafeSlow(fstatSync(fd).size);
  for (let at = 0; at < bytes.length;) at += readSync(fd, bytes, at, Math.min(bytes.length - at, 2 ** 30), at);
  closeSync(fd);
  return new Float64Array(bytes.buffer);
}

// JIT-compile the loop before anything is timed.
const warmUp = new Float64Array(1_000_000).fill(1.5);
for (let i = 0; i < 40; i++) sum(warmUp);

const [kind, source, name] = process.argv.slice(2) as [string, string, string];
if (kind === "store") {
  using store = openStore(source);
  const [ms, total] = timed(() => sum(store.getSync<Float64Array<ArrayBuffer>>(name)));
  const local = store.getSync<Float64Array<ArrayBuffer>>(name).slice();
  timed(() => sum(local));
  const [localMs] = timed(() => sum(local));
  respond({ ms, localMs, total });
} else {
  const [ms, total] = timed(() => sum(readWhole(source)));
  respond({ ms, total });
}
