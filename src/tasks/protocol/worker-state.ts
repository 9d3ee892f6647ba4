import { closeSync, constants, openSync, unlinkSync, writeSync } from "node:fs";
import { join } from "node:path";

const BYTES = 16_384;

/** Node has no name for it. */
const O_TMPFILE = constants.O_DIRECTORY | 0o20000000;

/** The first word has the number of the task whose module the worker imports, plus 1; 0: it imports none. */
const IMPORTING = 0;

/** Where a job is. Its place has the number of its claim times 4, and one of these. */
const Stage = {
  /** The worker has not come to it, so the host can still take it back. */
  QUEUED: 1,
  /** The worker waits for its module or its parameters. */
  TAKEN: 2,
  /** The function has begun, or is about to. It must not run twice. */
  BEGUN: 3,
} as const;

/** Each claim has another number, because a worker may still have an earlier message about the same job. */
const PLACES = BYTES / 4;

const placeOf = (claim: number) => claim % PLACES;
const wordOf = (claim: number, stage: (typeof Stage)[keyof typeof Stage]) => (Math.floor(claim / PLACES) << 2) | stage;

/**
 * What a worker does, in memory that it shares with its host. A message could be lost with the worker, or come too late: a task that has begun
 * must not run again, and one that was cancelled before must not begin. Each job has a claim on a place there, which only one side can take. There
 * are places for 4000 functions that wait for other tasks. Further jobs have claim 0, and count as begun.
 */
export class WorkerState {
  /** The file of the memory, which has no name. The worker inherits it. */
  readonly file: number;
  readonly #words: Int32Array;
  readonly #free: number[] = [];
  #end = 1;
  #claims = 0;

  constructor(directory: string) {
    this.file = openNameless(directory);
    try {
      // A full file system refuses this, and not the first access.
      writeSync(this.file, new Uint8Array(BYTES));
      this.#words = mapped(this.file);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** The number of the task whose module the worker imports; undefined if it imports none. */
  get importing(): number | undefined {
    const word = Atomics.load(this.#words, IMPORTING);
    return word === 0 ? undefined : word - 1;
  }

  /** Returns a claim for a job that the worker is about to get. */
  add(): number {
    const place = this.#free.pop() ?? (this.#end < PLACES ? this.#end++ : 0);
    if (place === 0) return 0;
    const claim = ++this.#claims * PLACES + place;
    Atomics.store(this.#words, place, wordOf(claim, Stage.QUEUED));
    return claim;
  }

  /** Frees the place of a job that the worker does not have any more. */
  remove(claim: number): void {
    if (claim === 0) return;
    Atomics.store(this.#words, placeOf(claim), 0);
    this.#free.push(placeOf(claim));
  }

  /** Takes back a job that waits for its turn. False: the worker has come to it. */
  takeBack(claim: number): boolean {
    return claim > 0 && this.#change(claim, Stage.QUEUED);
  }

  /** Keeps the function of a job from beginning, if it has not. */
  forbid(claim: number): void {
    if (claim > 0) this.#change(claim, Stage.TAKEN);
  }

  hasBegun(claim: number): boolean {
    return claim === 0 || Atomics.load(this.#words, placeOf(claim)) === wordOf(claim, Stage.BEGUN);
  }

  /** Call this when the worker has the file. */
  close(): void {
    closeSync(this.file);
  }

  #change(claim: number, stage: typeof Stage.QUEUED | typeof Stage.TAKEN): boolean {
    const from = wordOf(claim, stage);
    return Atomics.compareExchange(this.#words, placeOf(claim), from, 0) === from;
  }
}

/** The worker's side of a `WorkerState`. */
export class OwnState {
  readonly #words: Int32Array;

  constructor(file: number) {
    this.#words = mapped(file);
  }

  set importing(task: number | undefined) {
    Atomics.store(this.#words, IMPORTING, task === undefined ? 0 : task + 1);
  }

  /** Takes a job whose turn has come. False: the host has taken it back. */
  take(claim: number): boolean {
    return this.#advance(claim, Stage.QUEUED, Stage.TAKEN);
  }

  /** Notes that the function of a job begins. False: it must not. */
  begin(claim: number): boolean {
    return this.#advance(claim, Stage.TAKEN, Stage.BEGUN);
  }

  #advance(claim: number, from: typeof Stage.QUEUED | typeof Stage.TAKEN, to: typeof Stage.TAKEN | typeof Stage.BEGUN) {
    const word = wordOf(claim, from);
    return claim === 0 || Atomics.compareExchange(this.#words, placeOf(claim), word, wordOf(claim, to)) === word;
  }
}

/** Opens a new file without a name, so that the death of this process leaves nothing. */
function openNameless(directory: string): number {
  try {
    return openSync(directory, O_TMPFILE | constants.O_RDWR, 0o600);
  } catch {
    // Not all file systems have such files.
    const path = join(directory, `.worker-${process.pid}-${crypto.randomUUID()}`);
    const file = openSync(path, "wx+", 0o600);
    unlinkSync(path);
    return file;
  }
}

function mapped(file: number): Int32Array {
  return new Int32Array(Bun.mmap(`/proc/self/fd/${file}`, { shared: true }).buffer);
}
