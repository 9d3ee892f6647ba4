import { random } from "../../runtime/values/random.ts";
import { MAX_KEYS } from "./code.ts";

/** Objects are sampled to find common shapes. At most this many objects are skipped between two samples. */
const MAX_SKIPPED = 7;
/** Samples of a shape required before code is generated for it, which costs as much as a few hundred objects. */
const MIN_SAMPLES = 64;
/** Compile only if at least 1 in 6 sampled objects has this shape, because code that rarely runs stays unoptimized. */
const MAX_SAMPLE_SPREAD = 6;
/** Shape misses tolerated before the generated code is dropped: this many, plus one per `HITS_PER_MISS` hits. */
const TOLERATED_MISSES = 64;
const HITS_PER_MISS = 8;
/** If generated code is dropped before hits minus misses reach this, recompiling requires twice as many samples. */
const BREAK_EVEN_HITS = 1024;
const MAX_SAMPLES = 1 << 20;
const PROFILE_BITS = 8;

/** Generates the code that reads or writes objects of one shape. */
export interface ShapeCompiler<Code> {
  /** Returns code for objects with these keys, or null. The code calls `profile.miss` when the keys don't match. */
  compile(keys: readonly string[], profile: ShapeProfile<Code>): Code | null;
  /** Returns generic code that handles one object and passes its keys to `profile.learn`. */
  learner(profile: ShapeProfile<Code>): Code;
}

/** Tracks the most common shape in one slot of `ShapeProfiles`, and generates code for it once it is hot. */
export class ShapeProfile<Code> {
  /** The fingerprint (`signatureOf`) of the shape being tracked; -1 if there is none. */
  private signature = -1;
  private code: Code | null = null;
  private samples = 0;
  private needed = MIN_SAMPLES;
  private since = 0;
  private hits = 0;
  private misses = 0;
  private readonly learner: Code;

  /** @param codes the number of profiles that have code, indexed by key count */
  constructor(
    private readonly compiler: ShapeCompiler<Code>,
    private readonly codes: Uint16Array,
  ) {
    this.learner = compiler.learner(this);
  }

  get count(): number {
    return this.signature >> 16;
  }

  /** Returns code for this signature, or null. `lookups` counts lookups in all profiles, to measure frequency. */
  codeFor(signature: number, lookups: number): Code | null {
    if (signature === this.signature) {
      if (this.code === null) return this.sample(lookups);
      this.hits++;
      return this.code;
    }
    if (this.code === null) {
      this.signature = signature;
      this.samples = 0;
    } else {
      this.miss();
    }
    return null;
  }

  /** Records a shape mismatch, and drops the generated code after too many. No-op if it was already dropped. */
  miss(): void {
    if (this.code === null) return;
    if (++this.misses * HITS_PER_MISS <= this.hits + TOLERATED_MISSES * HITS_PER_MISS) return;
    this.needed = this.hits - this.misses < BREAK_EVEN_HITS ? Math.min(this.needed * 2, MAX_SAMPLES) : MIN_SAMPLES;
    this.codes[this.count]!--;
    this.code = null;
    this.signature = -1;
  }

  /** Generates code for these keys, unless their count is not the profile's (a message repeated a key). */
  learn(keys: readonly string[]): void {
    if (this.code !== null || keys.length !== this.count) return;
    this.hits = this.misses = 0;
    this.code = this.compiler.compile(keys, this);
    if (this.code !== null) this.codes[this.count]!++;
  }

  private sample(lookups: number): Code | null {
    if (this.samples++ === 0) this.since = lookups;
    if (this.samples < this.needed) return null;
    this.samples = 0;
    return lookups - this.since > this.needed * MAX_SAMPLE_SPREAD ? null : this.learner;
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
  private skip = 0;
  private lookups = 0;

  constructor(compiler: ShapeCompiler<Code>) {
    this.all = Array.from({ length: 1 << PROFILE_BITS }, () => new ShapeProfile(compiler, this.codes));
  }

  /** Whether to call `codeFor` for an object with `count` keys. Runs for every object, so it must be cheap. */
  shouldLookUp(count: number): boolean {
    if (count > MAX_KEYS) return false;
    return this.codes[count] !== 0 || this.isSampled();
  }

  private isSampled(): boolean {
    if (this.skip-- > 0) return false;
    // Skip a random number of objects. A fixed interval could hit the same object in every message.
    this.skip = Math.floor(random() * (MAX_SKIPPED + 1));
    return true;
  }

  /** Returns code for this signature, or null. The code must still check the keys. */
  codeFor(signature: number): Code | null {
    const profile = this.all[Math.imul(signature, 0x9e3779b1) >>> (32 - PROFILE_BITS)]!;
    return profile.codeFor(signature, this.lookups++);
  }
}
