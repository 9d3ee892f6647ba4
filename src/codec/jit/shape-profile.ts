import { MAX_KEYS } from "./code.ts";

/** Maximum objects skipped between two samples, while no code exists for their key count. */
const PASSED_OVER = 7;
/** Matching samples required before code is generated. Compiling costs as much as handling a few hundred objects. */
const ALIKE = 64;
/** Compile only if at least 1 in 6 sampled objects has this shape, because code that rarely runs stays unoptimized. */
const ONE_IN = 6;
/** Shape misses tolerated before the generated code is dropped: this many, plus one per `HITS_PER_MISS` hits. */
const BORNE = 64;
const HITS_A_MISS = 8;
/** If dropped code had fewer net hits than this, the required sample count doubles, up to `MAX_SAMPLES`. */
const PAYS = 1024;
const MOST_ALIKE = 1 << 20;
const HABIT_BITS = 8;

/** Generates the code that reads or writes objects of one shape. */
export interface ShapeCompiler<Code> {
  /** Returns code for objects with these keys, or null. The code calls `profile.miss` when the keys don't match. */
  make(keys: readonly string[], profile: ShapeProfile<Code>): Code | null;
  /** Returns generic code that handles one object and passes its keys to `profile.learn`. */
  learner(profile: ShapeProfile<Code>): Code;
}

/** Tracks the dominant shape among objects with one signature hash, and generates code for it once it is hot. */
export class ShapeProfile<Code> {
  /** The signature of the objects; see `signatureOf`. */
  private sign = -1;
  private code: Code | null = null;
  private alike = 0;
  private needed = ALIKE;
  private since = 0;
  private hits = 0;
  private misses = 0;
  private readonly learner: Code;

  /** @param codes the number of profiles that have code, indexed by key count */
  constructor(
    private readonly craft: ShapeCompiler<Code>,
    private readonly codes: Uint16Array,
  ) {
    this.learner = craft.learner(this);
  }

  /** The shape's key count. */
  get count(): number {
    return this.sign >> 16;
  }

  /**
   * Returns code for this signature, or null. The code must still check the keys. `lookups` counts all lookups so far.
   */
  codeFor(sign: number, looks: number): Code | null {
    if (sign === this.sign) {
      if (this.code === null) return this.meet(looks);
      this.hits++;
      return this.code;
    }
    if (this.code === null) {
      this.sign = sign;
      this.alike = 0;
    } else {
      this.miss();
    }
    return null;
  }

  /** Records a shape mismatch. A nested object may already have caused the code to be dropped. */
  miss(): void {
    if (this.code === null) return;
    if (++this.misses * HITS_A_MISS <= this.hits + BORNE * HITS_A_MISS) return;
    this.needed = this.hits - this.misses < PAYS ? Math.min(this.needed * 2, MOST_ALIKE) : ALIKE;
    this.codes[this.count]!--;
    this.code = null;
    this.sign = -1;
  }

  /** Compiles code for a sampled object's keys. Their count is off if it had a duplicate key or decoded as a Map. */
  learn(keys: readonly string[]): void {
    if (this.code !== null || keys.length !== this.count) return;
    this.hits = this.misses = 0;
    this.code = this.craft.make(keys, this);
    if (this.code !== null) this.codes[this.count]!++;
  }

  private meet(looks: number): Code | null {
    if (this.alike++ === 0) this.since = looks;
    if (this.alike < this.needed) return null;
    this.alike = 0;
    return looks - this.since > this.needed * ONE_IN ? null : this.learner;
  }
}

/** Returns a cheap fingerprint of a shape: its key count, and the length and first character of its first key. */
export function signatureOf(count: number, size: number, unit: number): number {
  return (count << 16) | ((size & 0xff) << 8) | (unit & 0xff);
}

/** A hash table of profiles, keyed by signature. */
export class ShapeProfiles<Code> {
  private readonly all: readonly ShapeProfile<Code>[];
  private readonly codes = new Uint16Array(MAX_KEYS + 1);
  private passOver = 0;
  private looks = 0;

  constructor(craft: ShapeCompiler<Code>) {
    this.all = Array.from({ length: 1 << HABIT_BITS }, () => new ShapeProfile(craft, this.codes));
  }

  /** Whether to call `codeFor` for an object with `count` keys. Runs for every object, so it must be cheap. */
  knows(count: number): boolean {
    if (count > MAX_KEYS) return false;
    if (this.codes[count] !== 0) return true;
    if (this.passOver-- > 0) return false;
    // A fixed interval would always sample the same objects in messages with that many objects.
    this.passOver = Math.floor(Math.random() * (PASSED_OVER + 1));
    return true;
  }

  /** Returns code for this signature, or null. The code must still check the keys. */
  codeFor(sign: number): Code | null {
    const profile = this.all[Math.imul(sign, 0x9e3779b1) >>> (32 - HABIT_BITS)]!;
    return profile.codeFor(sign, this.looks++);
  }
}
