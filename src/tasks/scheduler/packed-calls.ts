import { now } from "../../base/clock.ts";
import { isRefAt, REF_WORDS, writeRef } from "../../native/ref-id.ts";
import { BareRef } from "../../object/bare-ref.ts";
import { type ObjectRef, refAt } from "../../object/ref.ts";
import { deepEquals } from "../../runtime/values.ts";
import { type GatedStore, refsOf } from "../../store/access.ts";
import type { JobOptions, NamedTask } from "../protocol/messages.ts";
import type { TaskCall } from "../protocol/task-call.ts";

/** The task and options of a call. They are stored once and shared by all packed calls that use them. */
interface Target
  extends Pick<NamedTask, "module" | "task" | "code" | "each">,
    Pick<TaskCall, "consumes" | "directRefs"> {
  readonly options: JobOptions;
}

/** Offsets in a row, in 32-bit words. Word 0 indexes `#targets`. ARGS and RESULT each hold a ref and its handle. */
const OWNER = 1;
const ARGS = 2;
const RESULT = 8;
const QUEUED_AT = 14;
const ROW_WORDS = 15;

/** The unit of QUEUED_AT. With it, a word lasts for six years of uptime. */
const TIME_UNIT_MS = 100;

const INITIAL_ROWS = 1024;

/** Targets are searched one by one, and a client may give each call another `timeoutMs`. */
const MAX_TARGETS = 256;

/** Stored in place of the target index to mark a row whose call has been removed. */
const EMPTY = -1;

/** A call and the client that submitted it. */
export interface OwnedCall {
  readonly call: TaskCall;
  readonly owner: number;
  /** See `Job`. */
  readonly queuedAt: number;
}

/** Describes a call that stays packed. `result` is a non-owning ref. */
export interface PackedSummary {
  readonly task: string;
  readonly result: ObjectRef;
  readonly queuedAt: number;
}

/**
 * Compact storage for a long backlog of calls. A row takes 60 bytes, versus about 700 for a call object with its refs.
 * Raw handles keep the arguments and the result alive.
 */
export class PackedCalls {
  readonly #store: GatedStore;
  readonly #targets: Target[] = [];
  #rows = new Int32Array(INITIAL_ROWS * ROW_WORDS);
  /** The `onEnd` of the rows that have one. */
  readonly #callbacks = new Map<number, () => void>();
  readonly #free: number[] = [];
  /** The first row that has never been used. */
  #end = 0;
  #count = 0;
  /** Number of rows in use, including rows whose call was cancelled but which are still in the queue. */
  #used = 0;
  /** The row of the last match, where the next search starts. Calls are usually cancelled in submission order. */
  #found = 0;

  constructor(store: GatedStore) {
    this.#store = store;
  }

  /** The number of calls still packed. */
  get count(): number {
    return this.#count;
  }

  /** Packs a plain call and returns its row, or undefined if the call has fields that a row cannot hold. */
  add(call: TaskCall, owner: number): number | undefined {
    const { args, results, needs, near, onEnd } = call;
    if (results.length > 1 || needs !== undefined || near !== undefined) return undefined;
    const target = this.#targetOf(call);
    if (target < 0) return undefined;
    const [result] = results as [ObjectRef];
    const argsToken = args instanceof BareRef ? args.token : refsOf(this.#store).retain(args);
    const resultToken = argsToken < 0 ? argsToken : refsOf(this.#store).retain(result);
    if (resultToken < 0) {
      if (argsToken >= 0 && !(args instanceof BareRef)) refsOf(this.#store).forget(argsToken);
      return undefined;
    }
    const row = this.#free.pop() ?? this.#end++;
    if (this.#end * ROW_WORDS > this.#rows.length) this.#grow();
    const rows = this.#rows;
    const at = row * ROW_WORDS;
    rows[at] = target;
    rows[at + OWNER] = owner;
    rows[at + QUEUED_AT] = now() / TIME_UNIT_MS;
    writeRef(rows, at + ARGS, args);
    rows[at + ARGS + REF_WORDS] = argsToken;
    writeRef(rows, at + RESULT, result);
    rows[at + RESULT + REF_WORDS] = resultToken;
    if (onEnd !== undefined) this.#callbacks.set(row, onEnd);
    this.#count++;
    this.#used++;
    return row;
  }

  /** Frees a row and returns its call, or undefined if it was already removed. */
  take(row: number): OwnedCall | undefined {
    const call = this.remove(row);
    if (--this.#used > 0) this.#free.push(row);
    else this.#clear();
    return call;
  }

  /** Removes and returns the call with this result. Its row stays allocated until `take`. */
  takeBy(result: ObjectRef): OwnedCall | undefined {
    return this.has(result) ? this.remove(this.#found) : undefined;
  }

  /** See `TaskCall.consumes`. */
  consumes(row: number): boolean {
    return this.#targets[this.#rows[row * ROW_WORDS]!]?.consumes === true;
  }

  /** Undefined if the row's call was removed. */
  summaryOf(row: number): PackedSummary | undefined {
    const rows = this.#rows;
    const at = row * ROW_WORDS;
    const target = this.#targets[rows[at]!];
    const queuedAt = rows[at + QUEUED_AT]! * TIME_UNIT_MS;
    return target && { task: target.task, result: refAt(rows, at + RESULT), queuedAt };
  }

  has(result: ObjectRef): boolean {
    for (let i = 0; i < this.#end; i++) {
      const row = (this.#found + i) % this.#end;
      if (!this.#hasResult(row * ROW_WORDS, result)) continue;
      this.#found = row;
      return true;
    }
    return false;
  }

  #hasResult(at: number, result: ObjectRef): boolean {
    return isRefAt(this.#rows, at + RESULT, result) && this.#rows[at] !== EMPTY;
  }

  /** Removes and returns the call in a row. The row stays allocated until `take`. */
  remove(row: number): OwnedCall | undefined {
    const rows = this.#rows;
    const at = row * ROW_WORDS;
    const target = this.#targets[rows[at]!];
    if (target === undefined) return undefined;
    rows[at] = EMPTY;
    this.#count--;
    const refs = refsOf(this.#store);
    const args = refs.bare(rows[at + ARGS + REF_WORDS]!, rows, at + ARGS);
    const results = [refs.adopt(rows[at + RESULT + REF_WORDS]!, rows, at + RESULT)];
    const onEnd = this.#callbacks.get(row);
    if (onEnd !== undefined) this.#callbacks.delete(row);
    const { module, task, code, each, consumes, directRefs, options } = target;
    const call = { module, task, code, each, consumes, directRefs, args, results, options, onEnd };
    return { call, owner: rows[at + OWNER]!, queuedAt: rows[at + QUEUED_AT]! * TIME_UNIT_MS };
  }

  // Returns the index of a call's target, or -1 if there are too many.
  #targetOf({ module, task, code, each, consumes, directRefs, options }: TaskCall): number {
    const isSame = (target: Target | undefined) =>
      target !== undefined &&
      target.task === task &&
      target.module === module &&
      target.code === code &&
      target.each === each &&
      target.consumes === consumes &&
      target.directRefs === directRefs &&
      (target.options === options || deepEquals(target.options, options));
    // Try the newest entry first: consecutive calls usually have the same task and options.
    const last = this.#targets.length - 1;
    const found = isSame(this.#targets[last]) ? last : this.#targets.findIndex(isSame);
    if (found >= 0 || this.#targets.length === MAX_TARGETS) return found;
    return this.#targets.push({ module, task, code, each, consumes, directRefs, options }) - 1;
  }

  #grow(): void {
    const rows = new Int32Array(this.#rows.length * 2);
    rows.set(this.#rows);
    this.#rows = rows;
  }

  #clear(): void {
    this.#end = 0;
    this.#found = 0;
    this.#free.length = 0;
    this.#targets.length = 0;
    if (this.#rows.length > INITIAL_ROWS * ROW_WORDS) this.#rows = new Int32Array(INITIAL_ROWS * ROW_WORDS);
  }
}
