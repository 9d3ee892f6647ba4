/** Runs on Bun and on Node.js. Times one way to write messages, which the argument names, and msgpackr's `pack`. */
import { deepStrictEqual } from "node:assert";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { do_not_optimize } from "mitata";
import { Packr } from "msgpackr";
import { Cache } from "../../../src/cache/index.ts";
import { decode, encode } from "../../../src/codec/index.ts";
import { destroyStore, directory, newStore } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";
import { inRounds } from "../../run/rounds.ts";
import type { Batch } from "../../run/slice.ts";
import { randomFrom } from "../../stats/random.ts";

/** The times of each round. */
export interface Timing {
  what: string;
  own: number[];
  other: number[];
}

/** Messages per row, so that the processor cannot learn their branches. */
const MESSAGES = 64;
const ROUNDS = 40;
const WORDS = "alpha beta gamma delta north south lamp chair table window river stone paper green small".split(" ");
const NAMES = "Müller José 東京 Москва café Øre größe señor Zoë 😀 Smith Lee".split(" ");

const fraction = randomFrom(7);
const random = (limit: number) => Math.floor(fraction() * limit);
const list = <T>(count: number, make: (i: number) => T) => Array.from({ length: count }, (_, i) => make(i));
const text = (count: number, words = WORDS) => list(count, () => words[random(words.length)]).join(" ");

const order = (i: number) => ({
  id: 1000 + i,
  number: `A-${random(1e6)}`,
  status: ["open", "paid", "sent"][random(3)],
  total: random(1e5) / 100,
  paid: random(2) === 0,
  customer: { id: random(1e5), name: text(2), email: `u${random(1e6)}@example.org` },
  lines: list(1 + random(3), () => ({ sku: `S${random(1e4)}`, count: 1 + random(5), price: random(1e4) / 100 })),
});

/** Has optional fields, nulls, empty lists and text that is not ASCII. */
const profile = () => ({
  id: `u-${random(1e9)}`,
  name: text(2, NAMES),
  nick: random(2) === 0 ? text(1, NAMES) : undefined,
  age: random(3) === 0 ? null : random(90),
  address: [undefined, null, { city: text(1, NAMES), zip: String(random(1e5)) }][Math.min(random(4), 2)],
  tags: list(random(3), () => text(1)),
  seenAt: 1.7e12 + random(1e9),
});

/** Returns a function that makes records of a shape of their own. */
function randomShape(): () => object {
  const keys = list(3 + random(8), k => `${text(2)} ${k}`);
  return () => Object.fromEntries(keys.map((key, k) => [key, k % 2 === 0 ? random(1e4) : text(2)]));
}

/** Returns a page as `JSON.parse` would. */
const page = (count: number, make: (i: number) => object): unknown =>
  JSON.parse(JSON.stringify({ page: 1, items: list(count, make) }));

function webhooks(): unknown[] {
  const path = createRequire(`${process.cwd()}/`).resolve("@octokit/webhooks-examples/ghes-33/index.json");
  return (JSON.parse(readFileSync(path, "utf8")) as { examples: unknown[] }[]).flatMap(event => event.examples);
}

const ROWS: [what: string, make: () => unknown[]][] = [
  ...[5, 20, 50, 200].map((count): (typeof ROWS)[number] => [
    `${count} nested records`,
    () => list(MESSAGES, () => page(count, order)),
  ]),
  ["20 records with optional fields", () => list(MESSAGES, () => page(20, profile))],
  ["20 records of one of 300 shapes", () => list(300, () => page(20, randomShape()))],
  ["a webhook", webhooks],
];

const way = process.argv[2] as "alone" | "encode" | "put" | "cache";
const store = way === "alone" ? undefined : newStore({ capacity: "64MiB" });
using cache = way === "cache" ? Cache.open(`messages-${process.pid}`, { directory, capacity: "64MiB" }) : undefined;
const WAYS: Record<typeof way, [name: string, write: (value: unknown) => unknown]> = {
  alone: ["encode without a store", encode],
  encode: ["encode", encode],
  put: ["put and free", value => store!.free(store!.put(value))],
  cache: ["cache.set", value => cache!.set("key", value)],
};
const [name, write] = WAYS[way];
// Like `encode`, this mode preserves shared objects and cycles.
const packr = new Packr({ structuredClone: true });

const timings: Timing[] = [];
for (const [what, make] of ROWS) {
  const values = make();
  const batchOf = (write: (value: unknown) => unknown): Batch => {
    let next = 0;
    return count => {
      for (let i = 0; i < count; i++, next = (next + 1) % values.length) do_not_optimize(write(values[next]));
    };
  };
  const times = await inRounds({ own: batchOf(write), other: batchOf(value => packr.pack(value)) }, ROUNDS);
  deepStrictEqual(decode(encode(values[0])), values[0]);
  timings.push({ what: `${name}, ${what}`, ...times });
}
if (store !== undefined) destroyStore(store);
respond(timings);
