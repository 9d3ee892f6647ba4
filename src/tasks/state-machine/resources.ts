import type { Units } from "../protocol/messages.ts";
import type { Job } from "./job.ts";

/** Relative tolerance for rounding errors, which accumulate as fractional amounts are acquired and released. */
export const TOLERANCE = 1e-9;

export type Amounts = Readonly<Record<string, number>>;

export interface Needs {
  readonly cpus?: number | undefined;
  readonly resources?: Amounts | undefined;
}

/** What the actors of one class and name hold on a node. */
export interface ActorShare extends Needs {
  readonly label: string;
}

/** Those of the `holders` that have something of which they leave too little for `needs`. */
export function blockersOf<T extends Needs>(needs: Needs, total: Needs, holders: readonly T[]): T[] {
  const names = Object.keys(needs.resources ?? {});
  const measures = [(of: Needs) => of.cpus ?? 1, ...names.map(name => (of: Needs) => of.resources?.[name] ?? 0)];
  const lacking = measures.filter(
    amountOf => holders.reduce((sum, one) => sum + amountOf(one), amountOf(needs)) > amountOf(total) * (1 + TOLERANCE),
  );
  return holders.filter(holder => lacking.some(amountOf => amountOf(holder) > 0));
}

/** A resource with a larger total is a quantity, such as bytes, and has no numbered units. */
export const MAX_UNITS = 256;

/** The part of each unit that a job holds, by index, largest first. */
type Shares = Map<number, number>;

interface Holder {
  readonly call: Pick<Job["call"], "options">;
  units?: Units | undefined;
}

export class Resources {
  readonly #totals: ReadonlyMap<string, number>;
  readonly used = new Map<string, number>();
  /** The free part of each unit, by resource. */
  readonly free = new Map<string, number[]>();
  readonly shares = new Map<Holder, ReadonlyMap<string, Shares>>();
  readonly #assignsUnits: boolean;

  constructor(totals: Amounts, assignsUnits = false) {
    this.#totals = new Map(Object.entries(totals));
    this.#assignsUnits = assignsUnits;
    for (const [name, total] of this.#totals) {
      const length = total > MAX_UNITS ? 0 : Math.ceil(total);
      this.free.set(
        name,
        Array.from({ length }, (_, unit) => Math.min(1, total - unit)),
      );
    }
  }

  totalOf(name: string): number {
    return this.#totals.get(name) ?? 0;
  }

  /** The name of a resource of which the pool has less than these amounts in total, if any. */
  lacking(amounts: Amounts | undefined): string | undefined {
    return amounts && Object.keys(amounts).find(name => amounts[name]! > this.totalOf(name));
  }

  fits(job: Job): boolean {
    return this.exhaustedFor(job) === undefined;
  }

  /** The name of a resource of which too little is free for a job, if any. */
  exhaustedFor({ call: { options } }: Job): string | undefined {
    if (options.resources === undefined) return undefined;
    const fits = ([name, amount]: [string, number]) =>
      (this.used.get(name) ?? 0) + amount <= this.totalOf(name) * (1 + TOLERANCE);
    return Object.entries(options.resources).find(entry => !fits(entry))?.[0];
  }

  /** Acquires a job's resources if `sign` is 1, and releases them if it is -1. Sets and clears its `units`. */
  charge(job: Holder, sign: number): void {
    if (job.call.options.resources === undefined) return;
    const amounts = Object.entries(job.call.options.resources);
    for (const [name, amount] of amounts) this.used.set(name, (this.used.get(name) ?? 0) + sign * amount);
    if (!this.#assignsUnits) return;
    if (sign > 0) this.shares.set(job, new Map(amounts.map(([name, amount]) => [name, this.#choose(name, amount)])));
    const held = [...this.shares.get(job)!];
    for (const [name, shares] of held) for (const [unit, share] of shares) this.free.get(name)![unit]! -= sign * share;
    job.units = sign > 0 ? Object.fromEntries(held.map(([name, shares]) => [name, [...shares.keys()]])) : undefined;
    if (sign < 0) this.shares.delete(job);
  }

  /** Allocates `amount` by best fit, up to one unit at a time. If no unit has enough room, takes from the emptiest. */
  #choose(name: string, amount: number): Shares {
    const free = this.free.get(name) ?? [];
    const shares: Shares = new Map();
    for (let rest = amount; rest > amount * TOLERANCE;) {
      const wanted = Math.min(1, rest);
      let best = -1;
      for (const [unit, room] of free.entries()) {
        if (room <= TOLERANCE || shares.has(unit)) continue;
        const other = free[best] ?? 0;
        const isBetter =
          other < wanted - TOLERANCE ? room > other : room >= wanted - TOLERANCE && room < other - TOLERANCE;
        if (best < 0 || isBetter) best = unit;
      }
      if (best < 0) break;
      // Don't split a share across units because of a rounding error.
      const share = free[best]! < wanted - TOLERANCE ? free[best]! : wanted;
      shares.set(best, share);
      rest -= share;
    }
    return shares;
  }
}

/** Limits the bytes of the inputs of all admitted jobs. An object counts once, however many jobs read it. */
export class InputBytes {
  readonly #objects = new Map<string, { readonly bytes: number; readers: number }>();
  /** The admitted jobs that have inputs. */
  readonly holders = new Set<Job>();
  limit = Number.POSITIVE_INFINITY;
  used = 0;

  /** Whether all of a job's inputs fit. They always do if the job adds nothing, or would be the only one. */
  fits({ inputs }: Job): boolean {
    const added = inputs.reduce((sum, { key, bytes }) => sum + (this.#objects.has(key) ? 0 : bytes), 0);
    return added === 0 || this.holders.size === 0 || this.used + added <= this.limit;
  }

  acquire(job: Job): void {
    this.holders.add(job);
    for (const { key, bytes } of job.inputs) {
      const object = this.#objects.getOrInsert(key, { bytes, readers: 0 });
      if (object.readers++ === 0) this.used += object.bytes;
    }
  }

  release(job: Job): void {
    this.holders.delete(job);
    for (const { key } of job.inputs) {
      const object = this.#objects.get(key)!;
      if (--object.readers > 0) continue;
      this.used -= object.bytes;
      this.#objects.delete(key);
    }
  }
}
