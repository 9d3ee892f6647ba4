import type { Call, Future } from "./pool.ts";

/** The space in a store that does not spill. A result keeps its space until all tasks that read it have ended. */
export class Space {
  #free: number;
  readonly #stored = new Set<Call>();
  readonly #readers = new Map<Future, Set<Call>>();
  #change: Future = { waiters: [] };

  constructor(capacity: number) {
    this.#free = capacity;
  }

  addReader(call: Call): void {
    for (const need of call.needs) this.#readers.getOrInsert(need, new Set()).add(call);
  }

  /** See `Pool.reserve`. */
  reserve(call: Call): Future | undefined {
    const { bytes = 0 } = call.program;
    if (bytes === 0 || call.result !== undefined) return undefined;
    if (bytes > this.#free) return this.#change;
    if (!this.#readers.get(call)?.size) return undefined;
    this.#free -= bytes;
    this.#stored.add(call);
    return undefined;
  }

  /** Drops a call's references to its arguments. */
  removeReader(call: Call): void {
    let bytes = 0;
    for (const need of call.needs as Call[]) {
      const readers = this.#readers.get(need)!;
      if (readers.delete(call) && readers.size === 0 && this.#stored.delete(need)) bytes += need.program.bytes!;
    }
    this.release(bytes);
  }

  /** Takes all free space, as another process may. Returns its size. */
  fill(): number {
    const bytes = this.#free;
    this.#free = 0;
    return bytes;
  }

  release(bytes: number): void {
    const change = this.#change;
    this.#free += bytes;
    this.#change = { waiters: [] };
    change.result = 0;
    for (const wake of change.waiters) wake();
  }
}
