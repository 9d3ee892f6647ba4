import { do_not_optimize } from "mitata";
import { Decoder, encode } from "../../src/codec/index.ts";
import type { ObjectRef, OpenOptions, Store } from "../../src/index.ts";
import { randomFrom } from "../stats/random.ts";

/** The operation that every process repeats. */
export interface Workload {
  about: string;
  options: OpenOptions;
  /** How many calls are timed together as one batch. The first call of each batch is also timed on its own. */
  every: number;
  /**
   * Marks a control workload, whose processes share no data. It shows how well the runtime and the machine can scale,
   * and has no row for its slowest process.
   */
  isControl?: true;
  /** Fills the new store. The caller then closes it, so that no process holds refs to the objects. */
  fill(store: Store): void;
  /** Sets up one thread, and returns a function that makes `count` calls. */
  start(store: Store, thread: number): (count: number) => void;
}

const VALUE = { id: 7, b: "xyz" };
const UNPINNED = 10_000;
const PINNED = 1_000;
const OWN = 1_000;
const REPLACES = 0.05;
/** The number of precomputed random indexes; a power of two. */
const CHOICES = 16_384;

const unpinned = namesOf("unpinned", UNPINNED);
const pinned = namesOf("pinned", PINNED);

function namesOf(kind: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${kind}/${i}`);
}

/** Random indexes below `count`, seeded by the thread. */
function choices(count: number, thread: number): Uint16Array {
  const random = randomFrom(thread + 1);
  return Uint16Array.from({ length: CHOICES }, () => Math.floor(random() * count));
}

function fillUnpinned(store: Store): void {
  for (const name of unpinned) store.put(VALUE, { name, pin: false });
}

function fillPinned(store: Store): void {
  for (const name of pinned) store.put(VALUE, { name, pin: true });
}

/** Reads a value. @throws if it is missing, because misses are fast and would inflate the result */
function read(store: Store, target: string | ObjectRef): void {
  const value = store.peek(target);
  if (value === undefined) throw new Error(`${target} is not in the store`);
  do_not_optimize(value);
}

/** Returns a function that reads randomly chosen targets. */
function reads(store: Store, targets: readonly (string | ObjectRef)[], thread: number): (count: number) => void {
  const chosen = choices(targets.length, thread);
  let at = 0;
  return count => {
    for (let i = 0; i < count; i++) read(store, targets[chosen[at++ % CHOICES]!]!);
  };
}

/** The multi-process workloads, by name. */
export const WORKLOADS = {
  peek: {
    about: "peek by name, unpinned",
    options: { capacity: "64MiB" },
    every: 64,
    fill: fillUnpinned,
    start: (store, thread) => reads(store, unpinned, thread),
  },
  mixed: {
    about: "95% such peeks, 5% replace",
    options: { capacity: "64MiB" },
    every: 16,
    fill: fillUnpinned,
    start(store, thread) {
      const chosen = choices(UNPINNED, thread);
      const random = randomFrom(thread + 1);
      const replaces = Array.from(chosen, () => random() < REPLACES);
      let at = 0;
      return count => {
        for (let i = 0; i < count; i++, at++) {
          const name = unpinned[chosen[at % CHOICES]!]!;
          if (replaces[at % CHOICES]) store.put(VALUE, { name, replace: true, pin: false });
          else read(store, name);
        }
      };
    },
  },
  put: {
    about: "put(0), ref dropped",
    options: { capacity: "16MiB" },
    every: 4,
    fill(store) {
      while (store.stats().evictedTotal === 0) for (let i = 0; i < 1_000; i++) store.put(0, { pin: false });
    },
    start: store => count => {
      for (let i = 0; i < count; i++) store.put(0);
    },
  },
  replace: {
    about: "replace one of 1,000 own names",
    options: { capacity: "64MiB" },
    every: 4,
    fill() {},
    start(store, thread) {
      const own = namesOf(`own/${thread}`, OWN);
      let at = 0;
      return count => {
        for (let i = 0; i < count; i++) store.put(VALUE, { name: own[at++ % OWN]!, replace: true });
      };
    },
  },
  "pinned-ref": {
    about: "peek by ref, pinned",
    options: { capacity: "64MiB" },
    every: 64,
    fill: fillPinned,
    start: (store, thread) =>
      reads(
        store,
        pinned.map(name => store.find(name)!),
        thread,
      ),
  },
  "pinned-name": {
    about: "peek by name, pinned",
    options: { capacity: "64MiB" },
    every: 64,
    fill: fillPinned,
    start: (store, thread) => reads(store, pinned, thread),
  },
  decode: {
    about: "decode the value, without a store",
    options: { capacity: "1MiB" },
    every: 64,
    isControl: true,
    fill() {},
    start() {
      const decoder = new Decoder();
      const message = encode(VALUE);
      return count => {
        for (let i = 0; i < count; i++) do_not_optimize(decoder.decode(message));
      };
    },
  },
} satisfies Record<string, Workload>;

export type WorkloadName = keyof typeof WORKLOADS;

/** The name of the only single-process measurement, which times repeated writes to the same pages. */
export const SECOND_WRITE = "second-write";

/** The names accepted by `--only`. */
export const ROW_NAMES: readonly string[] = [...Object.keys(WORKLOADS), SECOND_WRITE];

/** A CPU-only loop: the best case for scaling to more cores. */
export function arithmetic(count: number): void {
  let x = 1;
  for (let i = 0; i < count * 50; i++) x = Math.imul(x, 1_664_525) + 1_013_904_223;
  do_not_optimize(x);
}
