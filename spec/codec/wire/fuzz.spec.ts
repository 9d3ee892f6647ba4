import { describe, expect, test } from "bun:test";
import { DecodeError, Decoder, encode } from "../../../src/codec/index.ts";
import * as constants from "../../../src/codec/wire/constants.ts";
import { scaled } from "../../support/long.ts";
import { fixedSeed } from "../../support/random.ts";
import { BUFFERS, corpus, generator, INTERESTING, REFERENCES, SHARED } from "../corpus.ts";
import { expectSame } from "../same.ts";

const MUTANTS = scaled(30_000, 1_000_000);
const SEED = fixedSeed(0x9e3779b9);
const UNUSED_TYPE = 126;

const GOOD = {
  rows: [1, { a: "b" }],
  map: new Map([["k", new Set([1n])]]),
  list: Array.from({ length: 70 }, () => 0.5),
};
const GOOD_BYTES = encode(GOOD);
const CORPUS = await corpus();
const decoder = new Decoder({ shared: SHARED });
/** This decoder evaluates code, so it must not read mutants. */
const trusting = new Decoder({ code: true, shared: SHARED });
const limited = new Decoder({ maxDepth: 3, maxElements: 20 });

/** Returns the value or the DecodeError. Throws any other error, with the bytes in its message. */
function attempt(bytes: Uint8Array, by: Decoder): unknown {
  try {
    return by.decode(bytes, BUFFERS, REFERENCES);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw new Error(`not a DecodeError for ${bytes.toHex()}`, { cause: error });
    if (error.offset < 0 || error.offset > bytes.length || !error.path.startsWith("$")) {
      throw new Error(`no such place in ${bytes.toHex()}`, { cause: error });
    }
    return error;
  }
}

/** Returns a message of the corpus with one to four random changes. */
function mutant(random: () => number): Uint8Array {
  let bytes = CORPUS[random() % CORPUS.length]!.slice();
  for (let changes = 1 + (random() % 4); changes > 0; changes--) {
    if (bytes.length === 0) return bytes;
    const at = random() % bytes.length;
    switch (random() % 9) {
      case 0:
        bytes[at] = random();
        break;
      case 1:
        bytes[at]! ^= 1 << (random() % 8);
        break;
      case 2:
      case 3:
        bytes[at] = INTERESTING[random() % INTERESTING.length]!;
        break;
      case 4:
        bytes.copyWithin(at, random() % bytes.length, random() % bytes.length);
        break;
      case 5:
        bytes = bytes.slice(0, at);
        break;
      case 6:
        bytes = spliced(bytes, at, INTERESTING[random() % INTERESTING.length]!);
        break;
      case 7:
        new DataView(bytes.buffer).setUint8(at, 0xff);
        if (at + 4 <= bytes.length) new DataView(bytes.buffer).setUint32(at, random() >>> (random() % 32));
        break;
      default:
        bytes = crossed(bytes, at, CORPUS[random() % CORPUS.length]!, random());
    }
  }
  return bytes;
}

function spliced(bytes: Uint8Array, at: number, byte: number): Uint8Array<ArrayBuffer> {
  const made = new Uint8Array(bytes.length + 1);
  made.set(bytes.subarray(0, at));
  made[at] = byte;
  made.set(bytes.subarray(at), at + 1);
  return made;
}

/** Joins the head of one message and the tail of another, or sometimes all of the other. */
function crossed(head: Uint8Array, at: number, tail: Uint8Array, from: number): Uint8Array<ArrayBuffer> {
  const rest = tail.subarray(from % 3 === 0 ? 0 : from % tail.length);
  const made = new Uint8Array(at + rest.length);
  made.set(head.subarray(0, at));
  made.set(rest, at);
  return made;
}

/** Returns the names of all inherited properties of objects. Decoding must not add any. */
function inherited(): string {
  const all = [Object, Array, Map, Set, Date, Function, Uint8Array, Error, Object.getPrototypeOf(Uint8Array)];
  return all.map(({ prototype }) => Reflect.ownKeys(prototype).map(String).join()).join(";");
}

describe("the corpus", () => {
  const types = Object.entries(constants).filter(([name]) => /^EXT_/.test(name)) as [string, number][];

  test("is checked for more than 15 extension types", () => expect(types.length).toBeGreaterThan(15));

  for (const [name, type] of types) {
    // A planned type has a number, but the decoder does not support it yet.
    const isPlanned = String(attempt(new Uint8Array([0xc7, 1, type, 0]), trusting)).includes("unknown extension");
    test.skipIf(isPlanned)(`contains ${name}`, () => {
      const held = CORPUS.some(message =>
        message.some((byte, at) => {
          if (byte !== type || at < 2) return false;
          const changed = message.slice();
          changed[at] = UNUSED_TYPE;
          const found = attempt(changed, trusting);
          // The byte was an extension type if the decoder refuses its replacement as one.
          return found instanceof DecodeError && found.message.includes(`type ${UNUSED_TYPE}`);
        }),
      );
      expect(held).toBe(true);
    });
  }
});

describe("mutated messages", () => {
  test(`${MUTANTS} mutants with seed ${SEED} cause only DecodeErrors, bounded memory use and no change of prototypes`, () => {
    const random = generator(SEED);
    const before = inherited();
    const rss = process.memoryUsage().rss;
    let decoded = 0;
    for (let round = 0; round < MUTANTS; round++) {
      const bytes = mutant(random);
      const value = attempt(bytes, decoder);
      if (!(value instanceof DecodeError)) decoded++;
      if (round % 16 === 0) attempt(bytes, limited);
      if (round % 1000 === 0) expectSame(decoder.decode(GOOD_BYTES), GOOD);
    }
    // If nearly all mutants or nearly none can be decoded, they test nothing.
    expect(decoded).toBeGreaterThan(MUTANTS / 50);
    expect(decoded).toBeLessThan(MUTANTS * 0.9);
    expect(inherited()).toBe(before);
    expect(process.memoryUsage().rss - rss).toBeLessThan(600e6);
  }, 120_000);
});
