export const STATE_BYTES = 16_384;

/** Index of the word that says which task's module is being imported: the task's number plus 1, or 0 for none. */
const IMPORTING = 0;

/** Index of the word that is 1 while the host's thread is blocked, so that it cannot take jobs back. */
const HOST_BLOCKED = 1;

/** Index of the word that says whether a task has resumed that the worker has reported as blocked. */
const RESUMED = 2;
const Resumed = { NO: 0, YES: 1, SEEN: 2 } as const;

/** Index of the word with the milliseconds that the stop hooks and an actor's dispose method may take. */
const EXIT_MS = 3;

/** How far a job has got. Stored in the low two bits of the job's slot; the other bits hold a sequence number. */
const Stage = {
  /** The worker has not dequeued the job, so the host can still take it back. */
  QUEUED: 1,
  /** The worker is importing the job's module, or reading its arguments. */
  TAKEN: 2,
  /** The function has started or is about to, so it must not run again. */
  STARTED: 3,
} as const;

type Stage = (typeof Stage)[keyof typeof Stage];

/** Number of job slots. Jobs are identified by `sequence * SLOTS + slot`, so a stale id never matches a reused slot. */
const SLOTS = STATE_BYTES / 4;

const slotOf = (ticket: number) => ticket % SLOTS;
const wordOf = (ticket: number, stage: Stage) => (Math.floor(ticket / SLOTS) << 2) | stage;

/** The word of a job that must not start, until the host frees its slot. */
const revokedWordOf = (ticket: number) => ~wordOf(ticket, Stage.QUEUED);

/**
 * Tracks whether each of a worker's jobs has started, in memory shared with the host. A started task must not run again
 * and a cancelled one must not start, and messages are too slow to ensure that. Instead, both sides update the job's
 * slot by compare-and-swap. Once all slots (about 4000) are in use, jobs get ticket 0 and count as started.
 */
export class WorkerState {
  readonly #words: Int32Array;
  readonly #free: number[] = [];
  #end = EXIT_MS + 1;
  #tickets = 0;

  constructor(memory: ArrayBufferLike, byteOffset = 0) {
    this.#words = new Int32Array(memory, byteOffset);
  }

  /** The number of the task whose module the worker is importing, if any. */
  get importing(): number | undefined {
    const word = Atomics.load(this.#words, IMPORTING);
    return word === 0 ? undefined : word - 1;
  }

  set importing(task: number | undefined) {
    Atomics.store(this.#words, IMPORTING, task === undefined ? 0 : task + 1);
  }

  /** The time that the process may take to exit. A host that is exiting reads no messages. */
  get exitMs(): number {
    return Atomics.load(this.#words, EXIT_MS);
  }

  delayExit(ms: number): void {
    Atomics.add(this.#words, EXIT_MS, ms);
  }

  // The host's side.

  set isHostBlocked(isBlocked: boolean) {
    Atomics.store(this.#words, HOST_BLOCKED, Number(isBlocked));
  }

  /** Whether a blocked task has resumed. If so, the worker reports its blocked tasks again once its thread is free. */
  noticeResumed(): boolean {
    return Atomics.compareExchange(this.#words, RESUMED, Resumed.YES, Resumed.SEEN) !== Resumed.NO;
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

  /** Takes back a job that is queued. Returns false if the worker is preparing it, or has started it. */
  takeBack(ticket: number): boolean {
    return ticket > 0 && this.#swap(ticket, Stage.QUEUED, revokedWordOf(ticket));
  }

  /** Prevents a dequeued job's function from starting, and returns false if it already has. */
  forbid(ticket: number): boolean {
    return ticket > 0 && this.#swap(ticket, Stage.TAKEN, revokedWordOf(ticket));
  }

  hasStarted(ticket: number): boolean {
    return this.#isAt(ticket, Stage.STARTED);
  }

  // The worker's side.

  /** Shows that a blocked task is about to continue. Returns false if that is shown already. */
  resume(): boolean {
    return Atomics.compareExchange(this.#words, RESUMED, Resumed.NO, Resumed.YES) === Resumed.NO;
  }

  /** Undoes `resume`, and returns whether the host has noticed it. */
  endResume(): boolean {
    return Atomics.exchange(this.#words, RESUMED, Resumed.NO) === Resumed.SEEN;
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
    return ticket > 0 && word !== revokedWordOf(ticket) && (word | 3) !== wordOf(ticket, Stage.STARTED);
  }

  /** Marks a job as dequeued. Returns false if the host has taken it back. */
  take(ticket: number): boolean {
    return this.#swap(ticket, Stage.QUEUED, wordOf(ticket, Stage.TAKEN));
  }

  /** Marks a job's function as started, unless it already is. Returns false if the host has forbidden that. */
  begin(ticket: number): boolean {
    return this.#swap(ticket, Stage.TAKEN, wordOf(ticket, Stage.STARTED)) || this.hasStarted(ticket);
  }

  #isAt(ticket: number, stage: Stage): boolean {
    return ticket === 0 || Atomics.load(this.#words, slotOf(ticket)) === wordOf(ticket, stage);
  }

  #swap(ticket: number, from: Stage, to: number): boolean {
    const word = wordOf(ticket, from);
    return ticket === 0 || Atomics.compareExchange(this.#words, slotOf(ticket), word, to) === word;
  }
}
