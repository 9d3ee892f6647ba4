import { MAX_EXPANSION, STRING_NUMBERS } from "../wire/constants.ts";

/** Longer strings are not looked up, because hashing one costs as much as writing it. */
const MAX_LENGTH = 1 << 20;
/** The smallest reference takes this many bytes. */
const REFERENCE_BYTES = 3;
const NUMBER_BITS = Math.log2(STRING_NUMBERS);
const SLOT_BITS = 12;
/** Number of consecutive slots that a string may take. */
const PROBES = 2;
const SLOTS = (1 << SLOT_BITS) + PROBES;

/** Lookups pause after this many misses. Each hit makes up for `MISSES_PER_HIT`. */
const TOLERATED_MISSES = 512;
const MISSES_PER_HIT = 4;
/** A pause skips this many lookups. Then `RETRIED_MISSES` are tolerated. */
const PAUSED_LOOKUPS = 512;
const RETRIED_MISSES = 32;

/**
 * Finds the repeated strings of a message.
 *
 * A string takes a slot by a hash of four characters, which is three times cheaper than a Map. Only strings whose slots
 * are taken go into a Map. Lookups pause while too few strings repeat. That is decided for each class of lengths, because
 * a message often has both short labels that repeat and long texts that don't.
 */
export class StringTable {
  /** How many times the string numbers have wrapped around. */
  private round = 0;
  /** By slot: the hash, or 0 if it is free; the string; and its number. */
  private readonly hashes = new Int32Array(SLOTS);
  private readonly strings: string[] = new Array(SLOTS).fill("");
  private readonly numbers = new Uint16Array(SLOTS);
  /** The first `taken` elements are the slots in use. */
  private readonly takenSlots = new Uint16Array(SLOTS);
  private taken = 0;
  private others: Map<string, number> | null = null;
  /** By `Math.clz32(length)`: the misses left until a pause or, if negative, the lookups left to skip. */
  private readonly credits = new Int32Array(32).fill(TOLERATED_MISSES);
  /** A lower bound of the message size, less the share that references have used; see `MAX_EXPANSION`. */
  private allowance = 0;

  /** Returns the number of an equal string, or -1 if `text` must be written. `count` strings precede it. */
  add(text: string, count: number): number {
    const { credits } = this;
    const lengthClass = Math.clz32(text.length);
    const credit = credits[lengthClass]!;
    if (credit < 0) {
      credits[lengthClass] = credit === -1 ? RETRIED_MISSES : credit + 1;
      return -1;
    }
    const number = this.lookUp(text, count);
    credits[lengthClass] = creditAfter(credit, number >= 0);
    return number;
  }

  /** Releases the strings. */
  clear(): void {
    this.forget(0);
    for (let i = 0; i < this.credits.length; i++) this.credits[i] = TOLERATED_MISSES;
    this.allowance = 0;
  }

  /** Returns the number of an equal string, or stores `text` under the number that `count` gives it and returns -1. */
  private lookUp(text: string, count: number): number {
    const { length } = text;
    if (length > MAX_LENGTH) return -1;
    if (count >>> NUMBER_BITS !== this.round) this.forget(count >>> NUMBER_BITS);
    const hash = Math.imul(hashStart(text, length) ^ hashEnd(text, length), 0x9e3779b1) | 1;
    let slot = hash >>> (32 - SLOT_BITS);
    for (const end = slot + PROBES; slot < end; slot++) {
      const known = this.hashes[slot];
      if (known === hash && this.strings[slot] === text) return this.refer(this.numbers[slot]!, length);
      if (known !== 0) continue;
      this.hashes[slot] = hash;
      this.strings[slot] = text;
      this.numbers[slot] = count;
      this.takenSlots[this.taken++] = slot;
      return this.refer(-1, length);
    }
    return this.refer(this.lookUpOther(text, count % STRING_NUMBERS), length);
  }

  /** Returns `number`, or -1 if the string must be written after all. Keeps `allowance` up to date. */
  private refer(number: number, length: number): number {
    if (number >= 0 && (length < MAX_EXPANSION * REFERENCE_BYTES || this.allowsLongReference(length))) return number;
    this.allowance += length;
    return -1;
  }

  private lookUpOther(text: string, next: number): number {
    this.others ??= new Map();
    const number = this.others.get(text);
    if (number !== undefined) return number;
    this.others.set(text, next);
    return -1;
  }

  /** Accounts for a reference to a string of this length. Returns false if the message is too short for it. */
  private allowsLongReference(length: number): boolean {
    const share = Math.ceil(length / MAX_EXPANSION);
    if (share > this.allowance) return false;
    this.allowance -= share;
    return true;
  }

  /** Empties the table, which is necessary when the numbers wrap around. */
  private forget(round: number): void {
    for (let i = this.taken - 1; i >= 0; i--) {
      const slot = this.takenSlots[i]!;
      this.hashes[slot] = 0;
      this.strings[slot] = "";
    }
    this.taken = 0;
    this.others = null;
    this.round = round;
  }
}

function creditAfter(credit: number, isHit: boolean): number {
  if (isHit) return credit < TOLERATED_MISSES ? credit + MISSES_PER_HIT : credit;
  return credit === 0 ? -PAUSED_LOOKUPS : credit - 1;
}

// The hash covers the length and four characters. It is in two parts, which are small enough for inlining.

function hashStart(text: string, length: number): number {
  return length ^ (text.charCodeAt(1) << 4) ^ (text.charCodeAt(length >> 1) << 11);
}

function hashEnd(text: string, length: number): number {
  return (text.charCodeAt(length - 2) << 18) ^ (text.charCodeAt(length - 1) << 25);
}

/** A table that no encoder is using. It has 64 KB, which is too much to allocate for each encoder. */
let spare: StringTable | null = null;

export function borrowStringTable(): StringTable {
  const table = spare ?? new StringTable();
  spare = null;
  return table;
}

export function returnStringTable(table: StringTable): void {
  table.clear();
  spare = table;
}

const MAX_FIRST_STRINGS = 16;
/** Limits the wasted work: `FirstStrings` can tell that a string is a repeat only after it has been written. */
const MAX_FIRST_LENGTH = 1024;

/**
 * Holds a message's first strings while hashes of their written bytes prove them distinct. A small message then needs
 * no `StringTable`, which is slow for decoded strings: they are slices, and reading a character of one copies it.
 */
export class FirstStrings {
  private count = 0;
  private readonly hashes = new Int32Array(MAX_FIRST_STRINGS);
  private readonly strings: string[] = new Array(MAX_FIRST_STRINGS).fill("");
  /** For each string, how many precede it in the message. */
  private readonly positions = new Uint32Array(MAX_FIRST_STRINGS);

  accepts(text: string): boolean {
    return this.count < MAX_FIRST_STRINGS && text.length <= MAX_FIRST_LENGTH;
  }

  /** Adds a string that takes at least four bytes, from `p` to `end`. Returns false instead if it may be a repeat. */
  add(text: string, position: number, view: DataView, p: number, end: number): boolean {
    const { count, hashes } = this;
    const middle = view.getInt32(p + ((end - p - 4) >> 1), true);
    const hash = Math.imul(middle, 0x9e3779b1) ^ view.getInt32(end - 4, true) ^ (end - p);
    for (let i = 0; i < count; i++) if (hashes[i] === hash) return false;
    hashes[count] = hash;
    this.strings[count] = text;
    this.positions[count] = position;
    this.count++;
    return true;
  }

  copyTo(table: StringTable): void {
    for (let i = 0; i < this.count; i++) table.add(this.strings[i]!, this.positions[i]!);
  }

  clear(): void {
    while (this.count > 0) this.strings[--this.count] = "";
  }
}
