import { readFileSync } from "node:fs";
import { randomFrom } from "../stats/random.ts";

/** Children run in the checkout, also when they are compiled for Node.js. */
const json = <T>(path: string): T => JSON.parse(readFileSync(`node_modules/${path}`, "utf8")) as T;
const vega = <T = object[]>(name: string): T => json<T>(`vega-datasets/data/${name}.json`);

function sessions(): object[] {
  const fraction = randomFrom(11);
  const random = (limit: number) => Math.floor(fraction() * limit);
  const list = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i));
  const hex = (length: number) => list(length, () => random(16).toString(16)).join("");
  const all = list(1024, i => ({
    id: hex(32),
    userId: 1000 + i,
    roles: ["user", "editor"].slice(0, 1 + random(2)),
    createdAt: 1.7e12 + random(1e9),
    csrf: hex(24),
    cookie: { maxAge: 86_400_000, httpOnly: true, path: "/" },
    cart: list(random(4), () => ({ sku: `sku-${random(1e5)}`, quantity: 1 + random(3), price: random(9999) / 100 })),
  }));
  return JSON.parse(JSON.stringify(all)) as object[];
}

function webhooks(): object[] {
  const events = json<{ examples: object[] }[]>("@octokit/webhooks-examples/api.github.com/index.json");
  return events.flatMap(event => event.examples);
}

/** At least 300 records of each kind, and the number of keys under which a store gets them; 0 if they are only decoded. */
export const RECORDS: readonly { what: string; keys: number; load: () => object[] }[] = [
  { what: "a flight", keys: 0, load: () => vega("flights-2k") },
  { what: "a session", keys: 200_000, load: sessions },
  { what: "a movie", keys: 200_000, load: () => vega("movies") },
  { what: "a GeoJSON feature", keys: 0, load: () => vega<{ features: object[] }>("earthquakes").features },
  { what: "a webhook", keys: 10_000, load: webhooks },
];
