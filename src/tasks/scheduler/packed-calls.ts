import { isRefAt, REF_WORDS, writeRef } from "../../native/ref-id.ts";
import { BareRef } from "../../object/bare-ref.ts";
import { InlineRef } from "../../object/inline-ref.ts";
import { NO_REF, type ObjectRef } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { deepEquals } from "../../runtime/values/values.ts";
import { type GatedStore, type LockFreeRefs, refsOf } from "../../store/access.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import { Job, type Pack } from "../state-machine/job.ts";

/** Offsets in a row, in 32-bit words. ARGS and RESULT each hold a ref, and then the token that retains its object, or 0. */
const TEMPLATE = 0;
const NUMBER = 1;
const QUEUED_AT = 2;
const ARGS = 3;
const RESULT = ARGS + REF_WORDS + 1;
const ROW_WORDS = RESULT + REF_WORDS + 1;

/** A pack starts small, because the next call may be one that cannot be packed. */
const INITIAL_ROWS = 4;
const GROWTH = 4;

/** Each leader keeps several blocks of the heap from being freed, so smaller packs take more memory per call. */
const MAX_ROWS = 1024;

/** Templates are searched one by one, and a client may give each call another `timeout`. */
const MAX_TEMPLATES = 16;

/** NUMBER counts from the leader's number, and QUEUED_AT from the pack's creation. Both must fit in a word. */
const MAX_OFFSET = 2 ** 31 - 1;

/** Stores a queued call in 60 bytes, versus about 700 for a job with its call and its refs. */
export class PackedCalls implements Pack {
  readonly #refs: LockFreeRefs;
  readonly #leader: Job;
  readonly #onUnpack: (job: Job) => void;
  readonly #createdAt = now();
  /** What calls have in common: all but their refs and `onEnd`. */
  readonly #templates: TaskCall[] = [];
  /** The number of rows of each template. */
  readonly #counts: number[] = [];
  /** The `onEnd` of the rows that have one. */
  readonly #callbacks: TaskCall["onEnd"][] = [];
  #rows = new Int32Array(INITIAL_ROWS * ROW_WORDS);
  size = 0;

  /** `onUnpack` gets each job that is restored. */
  constructor(store: GatedStore, leader: Job, onUnpack: (job: Job) => void) {
    this.#refs = refsOf(store);
    this.#leader = leader;
    this.#onUnpack = onUnpack;
  }

  get consumes(): boolean {
    return this.#templates.some(({ consumes }) => consumes);
  }

  add({ number, call }: Job, time: number): boolean {
    const { args, results, near, onEnd } = call;
    const numberOffset = number - this.#leader.number;
    const timeOffset = time - this.#createdAt;
    if (this.size === MAX_ROWS || results.length > 1 || near !== undefined || args instanceof InlineRef) return false;
    const template = Math.max(numberOffset, timeOffset) > MAX_OFFSET ? -1 : this.#templateOf(call);
    if (template < 0) return false;
    const argsToken = args instanceof BareRef ? args.token : this.#refs.retain(args);
    // The caller holds a `BareRef` until the job has ended.
    const resultToken = results[0] instanceof BareRef ? 0 : this.#refs.retain(results[0]!);
    if (argsToken < 0 || resultToken < 0) {
      if (resultToken > 0) this.#refs.forget(resultToken);
      if (argsToken >= 0 && !(args instanceof BareRef)) this.#refs.forget(argsToken);
      return false;
    }
    if (onEnd !== undefined) this.#callbacks[this.size] = onEnd;
    this.#counts[template] = (this.#counts[template] ?? 0) + 1;
    const at = this.size++ * ROW_WORDS;
    if (at === this.#rows.length) this.#grow();
    const rows = this.#rows;
    rows[at + TEMPLATE] = template;
    rows[at + NUMBER] = numberOffset;
    rows[at + QUEUED_AT] = timeOffset;
    writeRef(rows, at + ARGS, args);
    rows[at + ARGS + REF_WORDS] = argsToken;
    writeRef(rows, at + RESULT, results[0]!);
    rows[at + RESULT + REF_WORDS] = resultToken;
    return true;
  }

  has(result: ObjectRef): boolean {
    for (let row = 0; row < this.size; row++) if (isRefAt(this.#rows, row * ROW_WORDS + RESULT, result)) return true;
    return false;
  }

  countByTask(): [string, number][] {
    return this.#templates.map(({ task }, i) => [task, this.#counts[i] ?? 0]);
  }

  peek(): Job[] {
    return this.#jobsWith(at => this.#refs.borrowAt(this.#rows, at));
  }

  unpack(): Job[] {
    const [refs, rows] = [this.#refs, this.#rows];
    const jobs = this.#jobsWith(at =>
      rows[at + REF_WORDS] ? refs.adopt(rows[at + REF_WORDS]!, rows, at) : refs.borrowAt(rows, at),
    );
    for (const job of jobs) this.#onUnpack(job);
    return jobs;
  }

  #jobsWith(resultAt: (at: number) => ObjectRef): Job[] {
    const rows = this.#rows;
    const jobs: Job[] = [];
    for (let row = 0, at = 0; row < this.size; row++, at += ROW_WORDS) {
      const args = this.#refs.bare(rows[at + ARGS + REF_WORDS]!, rows, at + ARGS);
      const template = this.#templates[rows[at + TEMPLATE]!]!;
      const call = { ...template, args, results: [resultAt(at + RESULT)], onEnd: this.#callbacks[row] };
      const job = new Job(this.#leader.number + rows[at + NUMBER]!, call, this.#leader.owner);
      job.queuedAt = this.#createdAt + rows[at + QUEUED_AT]!;
      jobs.push(job);
    }
    return jobs;
  }

  // Returns the index of a call's template, or -1 if there are too many.
  #templateOf(call: TaskCall): number {
    const templates = this.#templates;
    // Try the newest first: consecutive calls usually have the same task and options.
    for (let i = templates.length - 1; i >= 0; i--) if (isAlike(templates[i]!, call)) return i;
    if (templates.length === MAX_TEMPLATES) return -1;
    return templates.push({ ...call, args: NO_REF, results: [], onEnd: undefined }) - 1;
  }

  #grow(): void {
    const rows = new Int32Array(this.#rows.length * GROWTH);
    rows.set(this.#rows);
    this.#rows = rows;
  }
}

function isAlike(a: TaskCall, b: TaskCall): boolean {
  return (
    a.task === b.task &&
    a.module === b.module &&
    a.version === b.version &&
    a.relocation === b.relocation &&
    a.code === b.code &&
    a.each === b.each &&
    a.consumes === b.consumes &&
    (a.options === b.options || deepEquals(a.options, b.options))
  );
}
