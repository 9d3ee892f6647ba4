import { Point } from "./sample-classes.ts";
import type { Sample } from "./samples.ts";

const list = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));

/** The encoder ignores repeats at the start of a message. */
const FILLER = ".".repeat(1024);

const WORDS = ["first word", "second word", "third wörd", "lone \ud800 half"];

function tree(depth: number): unknown {
  return { kind: WORDS[depth], offset: -9 - 7 * depth, children: depth === 0 ? [] : list(2, () => tree(depth - 1)) };
}

const parsed = (i: number) => ("Temporal" in globalThis ? new Temporal.Instant(BigInt(i)) : new RegExp(`${i}`));

const SAMPLES: Record<string, () => unknown> = {
  "shaped tree": () => tree(3),
  "more shapes than slots": () => list(3, () => list(30, i => ({ [`a long key ${i}`]: -i, nested: { i } }))),
  "shaped graph": () => {
    const nodes = list(20, position => ({ position, neighbour: null as unknown }));
    for (const [i, node] of nodes.entries()) node.neighbour = nodes[(i * 7 + 3) % 20];
    return nodes;
  },
  "shaped instances": () => list(30, i => new Point(i, -i)),
  "shaped objects without prototype": () => list(20, position => Object.assign(Object.create(null), { position })),
  "shaped objects with extras": () => list(20, position => ({ position, flags: "7", [Symbol.for("extra")]: 1 })),
  "repeated strings": () =>
    list(12, i => [WORDS[i % 4], new Map([[WORDS[(i + 1) % 4], WORDS[0]]]), { "first word": WORDS[(i + 2) % 4] }]),
  "strings between parsed parts": () => list(12, i => [WORDS[i % 3], parsed(i + 1), `only here ${i >> 1}`]),
  "dictionary of strings": () => list(100, i => (i % 10 === 9 ? null : WORDS[i % 3])),
  coordinates: () => list(100, i => [i * 300, i / 4]),
  "integers with outliers": () => list(200, i => (i % 50 === 7 ? 1e9 + i : 128 + (i % 100))),
  "records with optional fields": () =>
    list(200, id => (id % 3 === 0 ? { id, kind: WORDS[id % 2] } : { id, kind: WORDS[2], at: [id, -id] })),
  "Map of nearly uniform records": () =>
    new Map(list(100, id => [`key ${id}`, id % 10 === 0 ? { id } : { id, place: { kind: WORDS[id % 3], id } }])),
};

/** Values whose messages have the forms of format 2. */
export const repetitiveSamples: readonly Sample[] = Object.entries(SAMPLES).map(([name, make]) => ({
  name,
  make: () => [FILLER, make()],
}));

/** Values with more shapes and strings than their tables hold, so that the numbers start again. */
export function overflowingValues(): unknown[] {
  return [
    list(10_000, i => list(3, position => ({ [`a rather long key, number ${i}`]: position }))),
    list(3000, i => ({ [`list ${i}`]: list(60, n => `string number ${i * 30 + (n >> 1)}`) })),
  ];
}
