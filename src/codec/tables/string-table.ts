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
 * The same limits for the strings of one property; see `writeMember`. A dozen lookups almost certainly find a repeat
 * among 25 values. A reference to a tiny string saves little, so its miss counts several times.
 */
export const MEMBER_MISSES = 12;
const TINY_LENGTH = 9;
const TINY_MISS = 3;
const PAUSED_MEMBERS = 12;
const RETRIED_MEMBERS = 1;

/** Returns a property's credit after the lookup of a string of this length. It counts like `StringTable.credits`. */
export function memberCreditAfter(credit: number, length: number, isHit: boolean): number {
  if (isHit) return credit < TOLERATED_MISSES ? credit + MEMBER_MISSES : credit;
  const left = credit - (length <= TINY_LENGTH ? TINY_MISS : 1);
  return left < 0 ? -PAUSED_MEMBERS : left;
}

export function memberCreditInPause(credit: number): number {
  return credit === -1 ? RETRIED_MEMBERS : credit + 1;
}

/**
 * Finds the repeated strings of a message.
 *
 * A string takes a slot by a hash of six characters, which is three times cheaper than a Map. Only strings whose
 * slots are taken go into a Map. Lookups pause while too few strings repeat. That is decided for each class of lengths,
 * because a message often has both short labels that repeat and long texts that don't.
 */
export class StringTable {
  /** How many times the string numbers have wrapped around. */
  private round = 0;
  /** By slot: its entry, or 0 if it is free. Entries are consecutive, so a short message touches little memory. */
  private readonly slots = new Uint16Array(SLOTS);
  /** By entry, from 1 to `entries`: the hash, the string, its number and its slot. */
  private readonly hashes = new Int32Array(SLOTS + 1);
  private readonly strings: string[] = new Array(SLOTS + 1).fill("");
  private readonly numbers = new Uint16Array(SLOTS + 1);
  private readonly takenSlots = new Uint16Array(SLOTS + 1);
  private entries = 0;
  private others: Map<string, number> | null = null;
  /** By `Math.clz32(length)`: the misses left until a pause or, if negative, the lookups left to skip. */
  private readonly credits = new Int32Array(32).fill(TOLERATED_MISSES);
  /** A lower bound of the message size, less the share that references have used; see `MAX_EXPANSION`. */
  private allowance = 0;

  /** Returns the number of an equal string, or -1 if `text` must be written. `count` strings precede it. */
  add(text: string, count: number): number {
    const { credits } = this;
    const { length } = text;
    const lengthClass = Math.clz32(length);
    const credit = credits[lengthClass]!;
    if (credit < 0) {
      credits[lengthClass] = credit === -1 ? RETRIED_MISSES : credit + 1;
      return -1;
    }
    if (length > MAX_LENGTH) return -1;
    if (count >>> NUMBER_BITS !== this.round) this.forget(count >>> NUMBER_BITS);
    const number = this.refer(this.lookUp(text, count), length);
    credits[lengthClass] = creditAfter(credit, number >= 0);
    return number;
  }

  /** Releases the strings. */
  clear(): void {
    this.forget(0);
    for (let i = Math.clz32(MAX_LENGTH); i < this.credits.length; i++) this.credits[i] = TOLERATED_MISSES;
    this.allowance = 0;
  }

  /** Returns the number of an equal string, or stores `text` under the number that `count` gives it and returns -1. */
  private lookUp(text: string, count: number): number {
    const hash = Math.imul(hashStart(text, text.length) ^ hashEnd(text, text.length), 0x9e3779b1);
    let slot = hash >>> (32 - SLOT_BITS);
    for (const end = slot + PROBES; slot < end; slot++) {
      let entry = this.slots[slot]!;
      if (entry === 0) {
        entry = ++this.entries;
        this.slots[slot] = entry;
        this.hashes[entry] = hash;
        this.strings[entry] = text;
        this.numbers[entry] = count;
        this.takenSlots[entry] = slot;
        return -1;
      }
      if (this.hashes[entry] === hash && this.strings[entry] === text) return this.numbers[entry]!;
    }
    return this.lookUpOther(text, count % STRING_NUMBERS);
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
    const { slots, takenSlots, strings } = this;
    for (let entry = this.entries; entry > 0; entry--) {
      slots[takenSlots[entry]!] = 0;
      strings[entry] = "";
    }
    this.entries = 0;
    this.others = null;
    this.round = round;
  }
}

function creditAfter(credit: number, isHit: boolean): number {
  if (isHit) return credit < TOLERATED_MISSES ? credit + MISSES_PER_HIT : credit;
  return credit === 0 ? -PAUSED_LOOKUPS : credit - 1;
}

// The hash covers the length and six characters. It is in two parts, which are small enough for inlining.

function hashStart(text: string, length: number): number {
  return Math.imul(
    length ^ (text.charCodeAt(1) << 8) ^ (text.charCodeAt(3) << 16) ^ (text.charCodeAt(length >> 2) << 24),
    0x85ebca6b,
  );
}

function hashEnd(text: string, length: number): number {
  return text.charCodeAt(length >> 1) ^ (text.charCodeAt(length - 2) << 8) ^ (text.charCodeAt(length - 1) << 16);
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
