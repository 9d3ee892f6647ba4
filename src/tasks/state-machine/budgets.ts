import type { Job } from "./job.ts";

/** Relative tolerance for rounding errors, which accumulate as fractional amounts are acquired and released. */
export const TOLERANCE = 1e-9;

export type Amounts = Readonly<Record<string, number>>;

/** The named resources of a pool. */
export class Resources {
  readonly #totals: ReadonlyMap<string, number>;
  readonly used = new Map<string, number>();

  constructor(totals: Amounts) {
    this.#totals = new Map(Object.entries(totals));
  }

  totalOf(name: string): number {
    return this.#totals.get(name) ?? 0;
  }

  /** The name of a resource of which the pool has less than these amounts in total, if any. */
  lacking(amounts: Amounts | undefined): string | undefined {
    return amounts && Object.keys(amounts).find(name => amounts[name]! > this.totalOf(name));
  }

  fits({ call: { options } }: Job): boolean {
    if (options.resources === undefined) return true;
    const fits = ([name, amount]: [string, number]) =>
      (this.used.get(name) ?? 0) + amount <= this.totalOf(name) * (1 + TOLERANCE);
    return Object.entries(options.resources).every(fits);
  }

  /** Acquires a job's resources if `sign` is 1, and releases them if it is -1. */
  charge({ call: { options } }: { readonly call: Pick<Job["call"], "options"> }, sign: number): void {
    if (options.resources === undefined) return;
    for (const [name, amount] of Object.entries(options.resources))
      this.used.set(name, (this.used.get(name) ?? 0) + sign * amount);
  }
}

/** Limits the bytes of the inputs of all admitted jobs. An object counts once, however many jobs read it. */
export class ByteBudget {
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
