/**
 * The decisions of lineage: which finished tasks are remembered, and whether one may run again. This module does no I/O
 * and reads no clock, so that a simulator can drive it. Objects and nodes are identified by strings.
 */

/** Bookkeeping per task, result and input, in bytes. Measured on the JavaScript heap. */
const TASK_BYTES = 600;
const REF_BYTES = 200;

/** One task may take this share of the limit, so that it cannot displace all the others. */
const MAX_TASK_SHARE = 1 / 4;
const MAX_TASK_BYTES = 16 << 20;

/** A full graph is trimmed to this share of the limit, because finding the oldest entry takes a scan. */
const TRIMMED_SHARE = 31 / 32;

/** At least this many results without lineage are remembered, to explain their loss. */
const MIN_REFUSALS = 10_000;

/** What lineage knows about a task. A `Recipe` adds what it takes to run the task. */
export interface Derivation {
  readonly task: string;
  readonly results: readonly string[];
  /** The objects that the argument list refers to. */
  readonly inputs: readonly string[];
  /** The size of the argument list. */
  readonly bytes: number;
  /** How often the results may be recomputed after their loss. */
  readonly maxLosses: number;
  losses: number;
}

/** Why a result cannot be recomputed. `task` is where the problem lies, which may be a task that it depends on. */
export interface Refusal {
  readonly cause: "notIdempotent" | "actor" | "dropped" | "limit" | "freed" | "freedInput" | "lostInput" | "failed";
  readonly task: string;
  /** For "lostInput", the node that had the input. For "failed", the error. */
  readonly detail?: string | undefined;
}

export interface Entry<D extends Derivation> {
  readonly derivation: D;
  /** The node that stored the results, if known. */
  node: string | undefined;
  /** Set from the decision to recompute until `finish` or `refuse`. */
  isRunning: boolean;
  refusal: Refusal | undefined;
  /** The results that have been freed. */
  freed: readonly string[] | undefined;
}

export type Decision<D extends Derivation> =
  | { readonly type: "unknown" }
  | { readonly type: "refuse"; readonly refusal: Refusal }
  /** The caller must recover the inputs, run the task, and call `finish` or `refuse`. */
  | { readonly type: "run"; readonly entry: Entry<D> }
  /** An earlier request has started the task. */
  | { readonly type: "wait"; readonly entry: Entry<D> };

export interface GraphOptions<D extends Derivation> {
  /** The limit for all entries and retained inputs together. */
  readonly maxBytes: number;
  /** The limit for retained inputs, which take space in the store. */
  readonly maxRetainedBytes: number;
  readonly onDrop: (derivation: D) => void;
  /** An input that `retain` accepted is no longer needed. */
  readonly onRelease: (id: string) => void;
}

/** The tasks that one node has submitted. An entry lasts while its results are referenced, or another entry uses one. */
export class LineageGraph<D extends Derivation> {
  readonly #options: GraphOptions<D>;
  /** Oldest first. */
  readonly #entries = new Set<Entry<D>>();
  readonly #byResult = new Map<string, Entry<D>>();
  /** The entries whose results may still be referenced by a process or an object on some node. */
  readonly #referenced = new Set<Entry<D>>();
  #toCheck = this.#referenced.values();
  /** For each object, the number of times that it is an input of an entry. */
  readonly #uses = new Map<string, number>();
  /** The sizes of the retained inputs. */
  readonly #retained = new Map<string, number>();
  #refusals = new Map<string, Refusal>();
  #olderRefusals = new Map<string, Refusal>();
  /** The refusals that `request` has returned. */
  readonly #given = new WeakSet<Refusal>();
  #entryBytes = 0;
  #retainedBytes = 0;

  constructor(options: GraphOptions<D>) {
    this.#options = options;
  }

  get size(): number {
    return this.#entries.size;
  }

  get bytes(): number {
    return this.#entryBytes + this.#retainedBytes;
  }

  /** Oldest first. The iterator also yields those that are added while it is in use. */
  derivations(): IteratorObject<D> {
    return this.#entries.values().map(({ derivation }) => derivation);
  }

  entryOf(id: string): Entry<D> | undefined {
    return this.#byResult.get(id);
  }

  /** Whether this node has submitted the task with this result, as far as it remembers. */
  knows(id: string): boolean {
    return this.#byResult.has(id) || this.#refusalOf(id) !== undefined;
  }

  /** Why `request` refused a result. Check this before looking for a copy, because the stored error looks like one. */
  earlierRefusalOf(id: string): Refusal | undefined {
    const refusal = this.#refusalOf(id);
    return refusal !== undefined && this.#given.has(refusal) ? refusal : undefined;
  }

  /** Whether a task with an argument list of this size, and this many results and inputs, can have an entry. */
  accepts(bytes: number, refCount: number): boolean {
    return costOf(bytes, refCount) <= Math.min(this.#options.maxBytes * MAX_TASK_SHARE, MAX_TASK_BYTES);
  }

  /** Adds a task, or replaces an earlier submission of it. Drops the oldest entries to stay within the limit. */
  add(derivation: D): void {
    const entry: Entry<D> = { derivation, node: undefined, isRunning: false, refusal: undefined, freed: undefined };
    const earlier = this.#byResult.get(derivation.results[0]!);
    for (const id of derivation.inputs) this.#uses.set(id, (this.#uses.get(id) ?? 0) + 1);
    if (earlier !== undefined) this.drop(earlier);
    for (const id of derivation.results) this.#byResult.set(id, entry);
    this.#entries.add(entry);
    this.#referenced.add(entry);
    this.#entryBytes += bytesOf(derivation);
    if (this.bytes > this.#options.maxBytes) this.#trim();
  }

  /** Remembers why a result has no lineage. */
  exclude(id: string, refusal: Refusal): void {
    if (this.#refusals.size >= MIN_REFUSALS) [this.#olderRefusals, this.#refusals] = [this.#refusals, new Map()];
    this.#refusals.set(id, refusal);
  }

  /** Whether this object is an entry's input that cannot be recomputed, and is not retained yet. */
  wantsRetained(id: string): boolean {
    return this.#uses.has(id) && !this.#byResult.has(id) && !this.#retained.has(id);
  }

  /** Charges such an input to the limit. If it fits, returns true, and the caller retains it until `onRelease`. */
  retain(id: string, bytes: number): boolean {
    const { maxBytes, maxRetainedBytes } = this.#options;
    if (this.#retainedBytes + bytes > maxRetainedBytes || this.bytes + bytes > maxBytes) return false;
    this.#retained.set(id, bytes);
    this.#retainedBytes += bytes;
    return true;
  }

  /**
   * Decides what to do about a result that no node has. `hasFailed` tells whether a node has died or lost the result.
   * Only such failures count as losses. A result that was merely released may be recomputed any number of times.
   */
  request(id: string, hasFailed: (node: string) => boolean): Decision<D> {
    const entry = this.#byResult.get(id);
    if (entry === undefined) {
      const refusal = this.#refusalOf(id);
      return refusal === undefined ? { type: "unknown" } : this.#deny(id, refusal);
    }
    const { derivation } = entry;
    const { task } = derivation;
    if (entry.freed?.includes(id)) return this.#deny(id, { cause: "freed", task });
    if (entry.refusal !== undefined) return this.#deny(id, entry.refusal);
    if (entry.isRunning) return { type: "wait", entry };
    if (entry.node === undefined || hasFailed(entry.node)) {
      if (derivation.losses >= derivation.maxLosses) return this.#deny(id, { cause: "limit", task });
      derivation.losses++;
    }
    entry.isRunning = true;
    if (this.#entries.has(entry)) this.#referenced.add(entry);
    return { type: "run", entry };
  }

  /** Records that a task has stored its results on `node`. */
  finish(entry: Entry<D>, node: string): void {
    entry.node = node;
    entry.isRunning = false;
  }

  /** Ends a recomputation that could not start. Later requests get the same refusal. */
  refuse(entry: Entry<D>, refusal: Refusal): void {
    entry.refusal = refusal;
    entry.isRunning = false;
  }

  markFreed(id: string): void {
    const entry = this.#byResult.get(id);
    if (entry !== undefined && !entry.freed?.includes(id)) entry.freed = [...(entry.freed ?? []), id];
  }

  /** Returns up to `count` entries, round-robin. The caller checks their results, and may call `markUnreferenced`. */
  nextToCheck(count: number): Entry<D>[] {
    const entries: Entry<D>[] = [];
    while (entries.length < Math.min(count, this.#referenced.size)) {
      const { value } = this.#toCheck.next();
      if (value === undefined) this.#toCheck = this.#referenced.values();
      else entries.push(value);
    }
    return entries;
  }

  /** Records that no node refers to any of an entry's results. */
  markUnreferenced(entry: Entry<D>): void {
    if (entry.isRunning) return;
    this.#referenced.delete(entry);
    if (this.#isUseless(entry)) this.drop(entry);
  }

  /** Removes an entry, and then those that only it needed. */
  drop(first: Entry<D>): void {
    const due = [first];
    for (let entry = due.pop(); entry !== undefined; entry = due.pop()) {
      if (!this.#entries.delete(entry)) continue;
      const { derivation } = entry;
      this.#referenced.delete(entry);
      this.#entryBytes -= bytesOf(derivation);
      for (const id of derivation.results) this.#byResult.delete(id);
      this.#options.onDrop(derivation);
      for (const id of derivation.inputs) {
        const producer = this.#endUse(id) ? this.#byResult.get(id) : undefined;
        if (producer !== undefined && this.#isUseless(producer)) due.push(producer);
      }
    }
  }

  #deny(id: string, reason: Refusal): Decision<D> {
    // Copy it, because the task's other results share `reason`, and must not count as refused.
    const refusal = { ...reason };
    this.#given.add(refusal);
    this.exclude(id, refusal);
    return { type: "refuse", refusal };
  }

  // Returns true if that was the last use.
  #endUse(id: string): boolean {
    const uses = this.#uses.get(id)! - 1;
    if (uses > 0) {
      this.#uses.set(id, uses);
      return false;
    }
    this.#uses.delete(id);
    this.#retainedBytes -= this.#retained.get(id) ?? 0;
    if (this.#retained.delete(id)) this.#options.onRelease(id);
    return true;
  }

  #isUseless(entry: Entry<D>): boolean {
    return !this.#referenced.has(entry) && !entry.derivation.results.some(id => this.#uses.has(id));
  }

  #trim(): void {
    for (const entry of this.#entries) {
      if (this.bytes <= this.#options.maxBytes * TRIMMED_SHARE) return;
      const { task, results } = entry.derivation;
      for (const id of results) this.exclude(id, { cause: "dropped", task });
      this.drop(entry);
    }
  }

  #refusalOf(id: string): Refusal | undefined {
    return this.#refusals.get(id) ?? this.#olderRefusals.get(id);
  }
}

function costOf(bytes: number, refCount: number): number {
  return TASK_BYTES + bytes + REF_BYTES * refCount;
}

function bytesOf({ bytes, results, inputs }: Derivation): number {
  return costOf(bytes, results.length + inputs.length);
}
