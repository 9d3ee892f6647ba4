import { expect } from "bun:test";
import { REDUCE } from "../../src/codec/classes/serializers.ts";
import { encode } from "../../src/codec/index.ts";
import { hashOf, tagOf } from "../../src/collections/hash.ts";
import { SharedList, SharedMap } from "../../src/collections/index.ts";
import { layersOf, withParts } from "../collections/layers.ts";
import { scaled } from "../support/long.ts";
import { seeded } from "../support/random.ts";
import { EVERY_FORM, layoutOf, range } from "./collections.ts";
import { pythonTest, runPython } from "./python.ts";

const PRELUDE = `
from plasmid_store._decoder import Decoder
messages = [bytes.fromhex(line) for line in sys.stdin]
`;

function run(program: string, values: unknown[]): Promise<string> {
  return runPython(PRELUDE + program, { stdin: values.map(value => encode(value).toHex()).join("\n") });
}

/** A value that is encoded as a collection with this layout. */
function forged(type: unknown, layout: unknown): object {
  return new (class {
    [REDUCE]() {
      return [type, [layout]];
    }
  })();
}

/** An area of one item with these contents. */
function area(...bytes: number[]): unknown[] {
  return [Uint32Array.of(0), Uint8Array.of(0), [Uint8Array.from(sized(bytes))]];
}

function sized(bytes: number[]): number[] {
  const { length } = bytes;
  return [...(length < 128 ? [length] : [(length & 127) | 128, length >> 7]), ...bytes];
}

pythonTest(
  "mutated collections give values or a DecodeError",
  seeded(51, async seed => {
    const program = `
import random, warnings
warnings.simplefilter("ignore")  # numpy reports signaling NaNs
random.seed(${seed})

def reads(shared):
    if isinstance(shared, SharedList):
        yield from (lambda: shared[i] for i in range(len(shared)))
        yield from (lambda: list(shared.column(*path)) for path in (("at",), (33,), (2, "field 34"), (2, 0)))
    elif isinstance(shared, SharedMap):
        yield from (lambda: shared.get(key) for key in keys)
        yield lambda: list(shared.items())
        if shared.sorted:
            yield lambda: (shared.floor(7), list(shared.range(0, "b")), list(shared.with_prefix("m")))

keys = list(Decoder(messages[0]).decode())
unopened = refused = 0
for _ in range(${scaled(400, 5000)}):
    data = bytearray(random.choice(messages))
    for _ in range(random.randint(1, 4)):
        data[random.randrange(len(data))] = random.choice((0, 0x7F, 0x80, 0xFF, random.randrange(0xE0, 0xEA), 0xCB, random.randrange(256)))
    try:
        shared = Decoder(bytes(data)).decode()
    except DecodeError:
        unopened += 1
        continue
    for read in reads(shared):
        try:
            read()
        except DecodeError:
            refused += 1
print(unopened, refused)`;
    // Mutations of the large arrays' elements would test nothing.
    const entries = EVERY_FORM.slice(20, -2);
    const collections = [
      SharedMap.from(entries, { sorted: true }),
      SharedList.from(new Map(EVERY_FORM.slice(0, -2)).values()),
      withParts(
        SharedMap,
        layersOf<SharedMap>(
          SharedMap.from(entries.slice(0, 12), { sorted: true }),
          map => map.with(entries.slice(8, 16)),
          map => map.without(entries.slice(6, 10).map(([key]) => key)),
        ),
      ),
    ];
    const [unopened, refused] = (await run(program, collections)).split(" ").map(Number);
    expect(unopened).toBeGreaterThan(5);
    expect(refused).toBeGreaterThan(200);
  }),
  scaled(30_000, 600_000),
);

pythonTest("each kind of damage is reported", async () => {
  const map = layoutOf(SharedMap.from({ a: 1 }));
  const list = (bytes: number[], tables = {}) => forged(SharedList, { version: 1, entries: area(...bytes), ...tables });
  const deep = range(65, i => i).reduce(inner => [0xe4, ...sized([1, ...inner])], [0]);
  const [base, layer] = layersOf(SharedMap.from({ a: 1, b: 2 }), old => old.with({ a: 3, b: 4 }));
  const layered = (change: object) => withParts(SharedMap, [base, { ...layer, ...change }]);
  const cases: [object, string][] = [
    [withParts(SharedMap, []), "wrong number of parts"],
    [withParts(SharedList, [base, layer]), "wrong number of parts"],
    [layered({ version: 3 }), "format version 3"],
    [layered({ positions: undefined }), "a table is missing"],
    [layered({ positions: Uint32Array.of(0, 1, 2) }), "a layer has the wrong size"],
    [layered({ removed: Uint32Array.of(0, 1, 2) }), "a layer has the wrong size"],
    [layered({ positions: Uint32Array.of(0, 2) }), "the positions in its layers don't match"],
    [layered({ removed: Uint32Array.of(1, 1) }), "the positions in its layers don't match"],
    [forged(SharedMap, { ...map, version: 3 }), "format version 3, but this release reads 1 and 2: upgrade"],
    [forged(SharedMap, []), "no format version"],
    [forged(SharedMap, { ...map, index: new Int32Array(0) }), "hash table has the wrong size"],
    [forged(SharedMap, { ...map, index: new Float32Array(2) }), "a table is missing or has the wrong type"],
    [forged(SharedMap, { ...map, seed: "1" }), "or no seed"],
    [forged(SharedMap, { ...map, entries: area(0xc3, 1) }), "a key is not"],
    [forged(SharedMap, { ...map, entries: [new Uint32Array(1), new Uint8Array(2), []] }), "an area has the wrong size"],
    [forged(SharedMap, { ...map, entries: [new Uint32Array(1), new Uint8Array(1), []] }), "no chunk 0"],
    [list([1], { refs: "refs" }), "refs are not an array"],
    [list([1, 2]), "don't match its size"],
    [list([0xc6, 0]), "a value is truncated"],
    [list([0xe0, 9, 0x61]), "9 bytes extend beyond"],
    [list([0xe4, 5, 0xff, 0xff, 0xff, 0xff, 0x0f]), "4294967295 elements has fewer bytes"],
    [list([0xe3, 3, 0x31, 0x5f, 0x30]), "an invalid value with tag 0xe3"],
    [list([0xe6, 2, 0xc0, 1]), "a property name is not a string"],
    [list([0xe6, 1, 6]), "unknown traits 6"],
    [list([0xe9, 4, 0xcb, 0, 0xcb, 0]), "refers to a shared object, but has none"],
    [list([0xe9, 3, 0xcb, 1, 0xc0]), "a value is missing"],
    [list(deep), "nested deeper than 64"],
    [list([0x80, 0], { strings: area(0x80, 0) }), "an invalid value with tag 0x80"],
    [list([0xe5, 3, 0, 1, 1], { shapes: area(0x40, 0x40) }), "shape 0 repeats a name"],
    [list([0xe7, 4, 2, 0, 9, 0xc0], { buffers: area(1) }), "no buffer 0 of 9 bytes"],
    [list([0xe7, 4, 0, 0xd4, 4, 0]), "corrupt message"],
  ];
  const program = `
for message in messages:
    try:
        print(list(Decoder(message).decode()))
    except DecodeError as error:
        print(error)`;
  const lines = (
    await run(
      program,
      cases.map(([value]) => value),
    )
  ).split("\n");
  expect(lines).toEqual(cases.map(([, message]) => expect.stringContaining(message)));
});

pythonTest("a lookup ends in a hash table without empty slots", async () => {
  const map = layoutOf(SharedMap.from({ a: 1 }));
  const tag = tagOf(hashOf("b", map.seed!));
  const tables = [tag, tag ^ 0x200].map(word => forged(SharedMap, { ...map, index: Int32Array.of(0, word, 0, word) }));
  expect(await run(`print(["b" in Decoder(message).decode() for message in messages])`, tables)).toBe("[False, False]");
});
