import { closeSync } from "node:fs";
import { mapFile } from "../../runtime/core/ffi.ts";
import { createSharedFile } from "./shared-file.ts";

const BYTES = 16_384;

/** Index of the word that says which task's module is being imported: the task's number plus 1, or 0 for none. */
const IMPORTING = 0;

/** Index of the word that is 1 while the host's thread is blocked, so that it cannot take jobs back. */
const HOST_BLOCKED = 1;

/** How far a job has got. Stored in the low two bits of the job's slot; the other bits hold a sequence number. */
const Stage = {
  /** The worker has not dequeued the job, so the host can still take it back. */
  QUEUED: 1,
  /** The worker is waiting for the job's module or arguments. */
  TAKEN: 2,
  /** The job could start, but another task is blocking it. The host can take it back. */
  PAUSED: 0,
  /** The function has started or is about to, so it must not run again. */
  STARTED: 3,
} as const;

type Stage = (typeof Stage)[keyof typeof Stage];

/** Number of job slots. Jobs are identified by `sequence * SLOTS + slot`, so a stale id never matches a reused slot. */
const SLOTS = BYTES / 4;

const slotOf = (ticket: number) => ticket % SLOTS;
const wordOf = (ticket: number, stage: Stage) => (Math.floor(ticket / SLOTS) << 2) | stage;

/** The word of a job that must not start, until the host frees its slot. */
const revokedWordOf = (ticket: number) => ~wordOf(ticket, Stage.PAUSED);

/**
 * Tracks whether each of a worker's jobs has started, in memory shared with the host. A started task must not run again
 * and a cancelled one must not start, and messages are too slow to ensure that. Instead, both sides update the job's
 * slot by compare-and-swap. Once all slots (about 4000) are in use, jobs get ticket 0 and count as started.
 */
export class WorkerState {
  /** The descriptor of the unnamed backing file, which the worker inherits. */
  readonly file: number;
  readonly #words: Int32Array;
  readonly #free: number[] = [];
  #end = HOST_BLOCKED + 1;
  #tickets = 0;

  constructor(directory: string) {
    const { file, memory } = createSharedFile(directory, BYTES);
    this.file = file;
    this.#words = new Int32Array(memory);
  }

  /** The number of the task whose module the worker is importing, if any. */
  get importing(): number | undefined {
    const word = Atomics.load(this.#words, IMPORTING);
    return word === 0 ? undefined : word - 1;
  }

  set isHostBlocked(isBlocked: boolean) {
    Atomics.store(this.#words, HOST_BLOCKED, Number(isBlocked));
  }

  /** Allocates a slot for a job about to be sent to the worker. Returns the ticket that identifies it, or 0 if full. */
  add(): number {
    const slot = this.#free.pop() ?? (this.#end < SLOTS ? this.#end++ : 0);
    if (slot === 0) return 0;
    const ticket = ++this.#tickets * SLOTS + slot;
    Atomics.store(this.#words, slot, wordOf(ticket, Stage.QUEUED));
    return ticket;
  }

  /** Frees the slot of a job that has left the worker. */
  remove(ticket: number): void {
    if (ticket === 0) return;
    Atomics.store(this.#words, slotOf(ticket), 0);
    this.#free.push(slotOf(ticket));
  }

  /** Takes back a job that is queued or paused. Returns false if the worker is preparing it, or has started it. */
  takeBack(ticket: number): boolean {
    return ticket > 0 && (this.#revoke(ticket, Stage.QUEUED) || this.#revoke(ticket, Stage.PAUSED));
  }

  /** Prevents a dequeued job's function from starting, and returns false if it already has. */
  forbid(ticket: number): boolean {
    return ticket > 0 && (this.#revoke(ticket, Stage.TAKEN) || this.#revoke(ticket, Stage.PAUSED));
  }

  hasStarted(ticket: number): boolean {
    return ticket === 0 || Atomics.load(this.#words, slotOf(ticket)) === wordOf(ticket, Stage.STARTED);
  }

  /** Closes the host's descriptor of the backing file. Call it once the worker has inherited the file. */
  close(): void {
    closeSync(this.file);
  }

  #revoke(ticket: number, stage: Stage): boolean {
    const from = wordOf(ticket, stage);
    return Atomics.compareExchange(this.#words, slotOf(ticket), from, revokedWordOf(ticket)) === from;
  }
}

/** The worker's side of a `WorkerState`. */
export class WorkerStateView {
  readonly #words: Int32Array;

  constructor(file: number) {
    this.#words = new Int32Array(mapFile(file));
  }

  set importing(task: number | undefined) {
    Atomics.store(this.#words, IMPORTING, task === undefined ? 0 : task + 1);
  }

  /** Whether the host is able to take a job back. */
  canReturn(ticket: number): boolean {
    return ticket > 0 && Atomics.load(this.#words, HOST_BLOCKED) === 0;
  }

  /** False if the host has taken the job back. */
  isQueued(ticket: number): boolean {
    return this.#isAt(ticket, Stage.QUEUED);
  }

  /** Whether the host has freed the job's slot. It then expects no report, and may send the job again. */
  isRemoved(ticket: number): boolean {
    const word = Atomics.load(this.#words, slotOf(ticket));
    return ticket > 0 && word !== revokedWordOf(ticket) && (word & ~3) !== wordOf(ticket, Stage.PAUSED);
  }

  /** Marks a job as dequeued. Returns false if the host has taken it back. */
  take(ticket: number): boolean {
    return this.#advance(ticket, Stage.QUEUED, Stage.TAKEN);
  }

  /** Offers a dequeued job to the host again. Returns false once the host has taken it back. */
  pause(ticket: number): boolean {
    return this.#advance(ticket, Stage.TAKEN, Stage.PAUSED) || this.#isAt(ticket, Stage.PAUSED);
  }

  /** Marks a job's function as started, unless it already is. Returns false if the host has forbidden that. */
  begin(ticket: number): boolean {
    if (this.#advance(ticket, Stage.TAKEN, Stage.STARTED)) return true;
    return this.#advance(ticket, Stage.PAUSED, Stage.STARTED) || this.#isAt(ticket, Stage.STARTED);
  }

  #isAt(ticket: number, stage: Stage): boolean {
    return ticket === 0 || Atomics.load(this.#words, slotOf(ticket)) === wordOf(ticket, stage);
  }

  #advance(ticket: number, from: Stage, to: Stage): boolean {
    const word = wordOf(ticket, from);
    return ticket === 0 || Atomics.compareExchange(this.#words, slotOf(ticket), word, wordOf(ticket, to)) === word;
  }
}
