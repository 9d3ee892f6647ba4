import { measure, now } from "mitata/src/lib.mjs";

/** Repeats an operation `count` times. */
export type Batch = (count: number) => void | Promise<void>;

interface QueuedSlice {
  batch: Batch;
  count: number;
  resolve(ns: number): void;
  reject(error: unknown): void;
}

/** Batches waiting to be timed. Calling `wake` resumes `nextSlice` if it is waiting for one. */
const queue: QueuedSlice[] = [];
let wake: (() => void) | undefined;
let current: QueuedSlice | undefined;
let startNs: number | undefined;
let running = false;
/** Whether mitata (the timing library) has made its initial untimed call. That call must not consume a queued batch. */
let isWarm = false;

/**
 * Times `count` repetitions as one sample (a slice) with the mitata library, and returns the ns per repetition. Slices
 * run one at a time. Different batches can be mixed in any order, because mitata fetches each slice's batch before it
 * starts timing.
 */
export function slice(batch: Batch, count: number): Promise<number> {
  if (!running) start();
  return new Promise((resolve, reject) => {
    queue.push({ batch, count, resolve: ns => resolve(ns / count), reject });
    wake?.();
  });
}

/** Starts one mitata run for the life of the process, because each run allocates 8 MB for its samples. */
function start(): void {
  running = true;
  const sampled = measure(
    function* () {
      yield { 0: nextSlice, bench: runSlice } as never;
    },
    // Turn off mitata's own garbage collection, batching and warm-up; the callers of `slice` handle those.
    { gc: false, now: clock, batch_threshold: 0, warmup_samples: 0, min_cpu_time: Number.POSITIVE_INFINITY },
  );
  sampled.catch(error => {
    // Reset the state, so that the next call to `slice` starts a new mitata run.
    [running, isWarm, startNs] = [false, false, undefined];
    current?.reject(error);
  });
}

async function nextSlice(): Promise<QueuedSlice | undefined> {
  if (!isWarm) {
    isWarm = true;
    return undefined;
  }
  while (queue.length === 0) {
    await new Promise<void>(resolve => {
      wake = resolve;
    });
  }
  current = queue.shift()!;
  return current;
}

async function runSlice(queued: QueuedSlice | undefined): Promise<void> {
  const pending = queued?.batch(queued.count);
  if (pending !== undefined) await pending;
}

/**
 * The clock that mitata reads before and after each sample. It also reports each slice's time, because mitata's own
 * results are sorted and can't be matched to slices.
 */
function clock(): number {
  const at = now();
  if (startNs === undefined) startNs = at;
  else {
    current?.resolve(at - startNs);
    startNs = undefined;
  }
  return at;
}
