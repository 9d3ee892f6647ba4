/** YCSB's core workloads and key distributions. E is left out, because a store has no range scans. */
import { type Random, randomFrom } from "../stats/random.ts";

export const RECORDS = 100_000;
export const FIELDS: readonly string[] = Array.from({ length: 10 }, (_, i) => `field${i}`);
const FIELD_LENGTH = 100;

export type UserRecord = Record<string, string>;

export type Operation =
  | { kind: "read"; key: string }
  | { kind: "update" | "read-modify-write"; key: string; field: string; value: string }
  | { kind: "insert"; key: string; record: UserRecord };

/** The share of reads in each workload, and what its other operations are. */
export const WORKLOADS = {
  A: { reads: 0.5, write: "update" },
  B: { reads: 0.95, write: "update" },
  C: { reads: 1, write: "update" },
  F: { reads: 0.5, write: "read-modify-write" },
  // Last, so that the others run on exactly the initial records.
  D: { reads: 0.95, write: "insert" },
} as const;
export type WorkloadName = keyof typeof WORKLOADS;

const THETA = 0.99;
/** YCSB's scrambled distribution draws from this many ranks and hashes them to records. It hard-codes their zeta. */
const SCRAMBLED = { ranks: 1e10, zeta: 26.46902820178302 };
/** How many keys are drawn in advance and then repeated, so that hashing is not part of the measured time. */
const DRAWS = 2 ** 17;
const VALUES = 1024;

/** The 64-bit FNV-1a hash of a number, made non-negative as YCSB does it. */
export function fnvHash(value: number): bigint {
  let hash = 0xcbf29ce484222325n;
  for (let i = 0, rest = value; i < 8; i++, rest = Math.floor(rest / 256))
    hash = BigInt.asIntN(64, (hash ^ BigInt(rest % 256)) * 0x100000001b3n);
  return hash < 0n ? -hash : hash;
}

/** Draws ranks from 0, the most frequent, by the method of Gray et al. that YCSB uses. */
export function zipfian(random: Random, ranks: number, zeta = zetaOf(ranks)): () => number {
  const zetaOfTwo = zetaOf(2);
  const eta = (1 - (2 / ranks) ** (1 - THETA)) / (1 - zetaOfTwo / zeta);
  return () => {
    const u = random();
    if (u * zeta < zetaOfTwo) return u * zeta < 1 ? 0 : 1;
    return Math.floor(ranks * (eta * u - eta + 1) ** (1 / (1 - THETA)));
  };
}

function zetaOf(ranks: number): number {
  let sum = 0;
  for (let rank = 1; rank <= ranks; rank++) sum += rank ** -THETA;
  return sum;
}

/** Produces the operations of one client. As in YCSB, each client inserts its own range of keys. */
export class Operations {
  readonly #client: number;
  readonly #random: Random;
  readonly #values: readonly string[];
  /** The initial keys. */
  readonly keys: readonly string[] = Array.from({ length: RECORDS }, (_, i) => `user${fnvHash(i)}`);
  /** Indexes into `keys`. */
  readonly #scrambled: Uint32Array;
  /** Distances from the latest insert. */
  readonly #ages: Uint32Array;
  #draw = 0;

  constructor(client: number) {
    const random = randomFrom(client + 1);
    this.#client = client;
    this.#random = random;
    const letter = () => 97 + Math.floor(random() * 26);
    this.#values = Array.from({ length: VALUES }, () =>
      String.fromCharCode(...Array.from({ length: FIELD_LENGTH }, letter)),
    );
    const rank = zipfian(random, SCRAMBLED.ranks, SCRAMBLED.zeta);
    this.#scrambled = Uint32Array.from({ length: DRAWS }, () => Number(fnvHash(rank()) % BigInt(RECORDS)));
    this.#ages = Uint32Array.from({ length: DRAWS }, zipfian(random, RECORDS));
  }

  record(): UserRecord {
    const record: UserRecord = {};
    for (const field of FIELDS) record[field] = this.#pick(this.#values);
    return record;
  }

  /**
   * Returns the next operations, which may run concurrently. So none of them reads what another one inserts.
   * @param keys The keys that this client knows in the database, oldest first. Inserted keys are appended.
   */
  next(workload: WorkloadName, count: number, keys: string[]): Operation[] {
    const { reads, write } = WORKLOADS[workload];
    const latest = keys.length - 1;
    const operations: Operation[] = [];
    for (let i = 0; i < count; i++) {
      const draw = this.#draw++ % DRAWS;
      const key = keys[write === "insert" ? latest - this.#ages[draw]! : this.#scrambled[draw]!]!;
      if (this.#random() < reads) operations.push({ kind: "read", key });
      else if (write === "insert") {
        keys.push(`user${fnvHash((this.#client + 1) * 2 ** 32 + keys.length)}`);
        operations.push({ kind: write, key: keys.at(-1)!, record: this.record() });
      } else operations.push({ kind: write, key, field: this.#pick(FIELDS), value: this.#pick(this.#values) });
    }
    return operations;
  }

  #pick(from: readonly string[]): string {
    return from[Math.floor(this.#random() * from.length)]!;
  }
}
