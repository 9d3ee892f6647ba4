import { compareKeys, type Key } from "../keys.ts";
import { free } from "./byte-writer.ts";
import { KEYS_PER_STEP, type Keys } from "./index-builder.ts";

/** At most this many keys are in the heap at once. More would survive young collections, and pile up as garbage. */
const RUN_LENGTH = 1 << 12;

/** Returns the entry numbers in key order, in steps. It is a stable merge sort, which decodes a key twice. */
export function* sortedOrder(keys: Keys): Generator<void, Uint32Array<ArrayBuffer>> {
  const { count } = keys;
  const runs = new Uint32Array(count);
  let isInOrder = true;
  for (let start = 0; start < count; start += RUN_LENGTH) {
    if (start > 0) yield;
    runs.set(sortRun(keys, start, Math.min(start + RUN_LENGTH, count)), start);
    isInOrder &&= start === 0 || compareKeys(keys.keyAt(runs[start - 1]!), keys.keyAt(runs[start]!)) <= 0;
  }
  if (isInOrder) return runs;
  const order = new Uint32Array(count);
  const merger = new Merger(keys, runs);
  for (let start = 0; start < count; start += KEYS_PER_STEP) {
    yield;
    merger.fill(order.subarray(start, start + KEYS_PER_STEP));
  }
  free(runs);
  return order;
}

function sortRun(keys: Keys, start: number, end: number): number[] {
  const run: Key[] = [];
  const entries: number[] = [];
  for (let entry = start; entry < end; entry++) {
    run.push(keys.keyAt(entry));
    entries.push(entry);
  }
  return entries.sort((a, b) => compareKeys(run[a - start]!, run[b - start]!));
}

/** Merges all runs in one pass, with a tournament tree. Decoding a key costs far more than comparing it. */
class Merger {
  readonly #keys: Keys;
  readonly #runs: Uint32Array;
  /** For each run, the position of its next entry, and that entry's key unless the run has ended. */
  readonly #positions: Uint32Array;
  readonly #heads: (Key | undefined)[];
  /** Node `i` has the run that wins among the nodes `2i` and `2i + 1`. The second half are the runs themselves. */
  readonly #tree: Uint32Array;

  constructor(keys: Keys, runs: Uint32Array) {
    const length = Math.ceil(runs.length / RUN_LENGTH);
    this.#keys = keys;
    this.#runs = runs;
    this.#positions = Uint32Array.from({ length }, (_, run) => run * RUN_LENGTH);
    this.#heads = Array.from(this.#positions, position => keys.keyAt(runs[position]!));
    this.#tree = new Uint32Array(2 * length);
    for (let run = 0; run < length; run++) this.#tree[length + run] = run;
    for (let node = length - 1; node > 0; node--) this.#play(node);
  }

  fill(target: Uint32Array): void {
    const runs = this.#runs;
    for (let i = 0; i < target.length; i++) {
      const run = this.#tree[1]!;
      const next = ++this.#positions[run]!;
      target[i] = runs[next - 1]!;
      this.#heads[run] = next % RUN_LENGTH === 0 || next === runs.length ? undefined : this.#keys.keyAt(runs[next]!);
      for (let node = (this.#heads.length + run) >> 1; node > 0; node >>= 1) this.#play(node);
    }
  }

  #play(node: number): void {
    const left = this.#tree[2 * node]!;
    const right = this.#tree[2 * node + 1]!;
    const a = this.#heads[left];
    const b = this.#heads[right];
    const order = a === undefined ? 1 : b === undefined ? -1 : compareKeys(a, b) || left - right;
    this.#tree[node] = order < 0 ? left : right;
  }
}
