import { StoreError } from "../base/errors.ts";
import { startTimeout } from "../runtime/time/clock.ts";
import { xxHash32 } from "../runtime/values/hash.ts";
import { type ClaimInfo, Claims, claimBytes } from "../store/shared/claims.ts";
import { type SharedStructures, StructureKind } from "../store/shared/structures.ts";
import { DEADLOCK_SUSPICION_MS } from "./timeouts.ts";

/** Capacity of the wait-for graph, in groups of 64 waits. When it is full, new waits aren't checked for deadlock. */
const GROUPS = 16;

/** Each wait is recorded by taking a permit. The limit is huge, so any number of threads can record the same wait. */
const SHARED = { permits: 1, limit: 1e9, joins: true };

/** A node of the wait-for graph: a cached value that is being computed or awaited. */
export interface WaitNode {
  /** Identifies the value's cache entry; unique across all caches. */
  readonly id: string;
  /** The wait-for graph of the value's cache. */
  readonly dependencies: Dependencies;
}

/**
 * A cross-process wait-for graph for deadlock detection. An edge means that one value's computation is waiting for
 * another value. Each edge is stored like a held lock, so it disappears when its thread dies.
 */
export class Dependencies {
  readonly #structures: SharedStructures;
  #claims: Claims | undefined;

  constructor(structures: SharedStructures) {
    this.#structures = structures;
  }

  /**
   * Records that `from` waits for `to` until the returned function is called. Calls `onCycle` if `to` also waits for
   * `from`.
   */
  static watch(from: WaitNode, to: WaitNode, onCycle: () => void): () => void {
    const cleanups: (() => void)[] = [];
    const end = () => {
      timer.cancel();
      for (const each of cleanups.splice(0)) each();
    };
    // Record this wait before reading the others, so that the thread that closes a cycle sees all of its edges.
    const check = () => {
      const [low, high] = [from, to].map(({ id }) => xxHash32(id)) as [number, number];
      const waits = [...new Set([from.dependencies, to.dependencies])].flatMap(one => one.#record(low, high, cleanups));
      if (!leadsTo(waits, high, low)) return;
      end();
      onCycle();
    };
    const timer = startTimeout(check, DEADLOCK_SUSPICION_MS);
    return end;
  }

  /** Records a wait, adds its cleanup function to `cleanups`, and returns all recorded waits. */
  #record(low: number, high: number, cleanups: (() => void)[]): Wait[] {
    try {
      const layout = { bytes: claimBytes(GROUPS), isPersistent: false };
      this.#claims ??= new Claims(this.#structures, this.#structures.open(StructureKind.cache, "waiting", layout)!);
      const claim = this.#claims.tryAcquire({ low: low | 0, high: high | 0, ...SHARED });
      if (claim !== undefined) cleanups.push(() => claim.claims.release(claim.row, claim.permits));
      return this.#claims.list();
    } catch (error) {
      // The cache is full or destroyed. Keep waiting without deadlock detection.
      if (error instanceof StoreError) return [];
      throw error;
    }
  }
}

/** An edge of the graph: `low` is the hash of the value being computed, `high` that of the value it waits for. */
type Wait = Pick<ClaimInfo, "low" | "high">;

function leadsTo(waits: readonly Wait[], start: number, goal: number): boolean {
  const byWaiter = Map.groupBy(waits, ({ low }) => low);
  const reached = new Set([start]);
  for (const value of reached) for (const { high } of byWaiter.get(value) ?? []) reached.add(high);
  return reached.has(goal);
}
