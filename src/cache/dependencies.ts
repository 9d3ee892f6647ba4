import { startTimeout } from "../base/clock.ts";
import { StoreError } from "../base/errors.ts";
import { Claims, claimBytes } from "../store/shared/claims.ts";
import { type SharedStructures, StructureKind } from "../store/shared/structures.ts";
import { DEADLOCK_SUSPICION_MS } from "./timeouts.ts";

/** Each group has rows for 64 waits. A wait without a row is not noticed. */
const GROUPS = 16;

/** Any number of threads may record the same wait. */
const SHARED = { permits: 1, limit: 1e9, joins: true };

/** A value that a function computes or waits for. */
export interface Wanted {
  /** Identifies its entry among those of all caches. */
  readonly id: string;
  /** Those of its cache. */
  readonly dependencies: Dependencies;
}

/**
 * The long waits of functions for other values, in all processes. Each is a claim, whose key has the hashes of both values. So it ends with its
 * thread.
 */
export class Dependencies {
  readonly #structures: SharedStructures;
  #claims: Claims | undefined;

  constructor(structures: SharedStructures) {
    this.#structures = structures;
  }

  /** The function of `from` waits for `to`, until the returned function is called. `onCycle` is called if `to` waits for `from` as well. */
  static watch(from: Wanted, to: Wanted, onCycle: () => void): () => void {
    const ends: (() => void)[] = [];
    const end = () => {
      timer.cancel();
      for (const each of ends.splice(0)) each();
    };
    // Each wait is recorded before it reads the others, so the last one of a cycle finds all of them.
    const check = () => {
      const [low, high] = [from, to].map(({ id }) => Bun.hash.xxHash32(id)) as [number, number];
      const waits = [...new Set([from.dependencies, to.dependencies])].flatMap(one => one.#record(low, high, ends));
      if (!leadsTo(waits, high, low)) return;
      end();
      onCycle();
    };
    const timer = startTimeout(check, DEADLOCK_SUSPICION_MS);
    return end;
  }

  /** Records a wait, and adds its end to `ends`. Returns all waits. */
  #record(low: number, high: number, ends: (() => void)[]): Wait[] {
    try {
      const layout = { bytes: claimBytes(GROUPS), stays: false };
      this.#claims ??= new Claims(this.#structures, this.#structures.open(StructureKind.cache, "waiting", layout)!);
      const claim = this.#claims.tryTake({ low: low | 0, high: high | 0, ...SHARED });
      if (claim !== undefined) ends.push(() => claim.claims.end(claim.row, claim.permits));
      return this.#claims.list();
    } catch (error) {
      // The cache has no space or has ended. The wait goes on without this check.
      if (error instanceof StoreError) return [];
      throw error;
    }
  }
}

/** The hash of a function's value, and that of the value that it waits for. */
interface Wait {
  readonly low: number;
  readonly high: number;
}

function leadsTo(waits: readonly Wait[], start: number, goal: number): boolean {
  const byWaiter = Map.groupBy(waits, ({ low }) => low);
  const reached = new Set([start]);
  for (const value of reached) for (const { high } of byWaiter.get(value) ?? []) reached.add(high);
  return reached.has(goal);
}
