import { randomFrom } from "../stats/random.ts";

export type Row = Record<string, unknown>;

export interface DataSet {
  what: string;
  load(): Promise<[key: string, row: Row][]>;
  /** The path of the field that the benchmark reads. */
  field: readonly [string] | readonly [string, string];
}

export const PRODUCTS = 1_000_000;
const CATEGORIES = ["tools", "garden", "kitchen", "office supplies", "toys", "books", "lighting", "outdoor"];
const WORDS = ["steel", "compact", "cordless", "oak", "deluxe", "folding", "mini", "classic", "drill", "lamp", "chair"];

/** The key of a product. The keys are distinct, and their order is unrelated to `i`. */
export function skuOf(i: number): string {
  return `sku-${(Math.imul(i, 0x9e3779b1) >>> 0).toString(36)}`;
}

function products(): [string, Row][] {
  const random = randomFrom(1);
  const below = (limit: number) => Math.floor(random() * limit);
  const pick = (words: string[]) => words[below(words.length)];
  const entries = Array.from({ length: PRODUCTS }, (_, i) => [
    skuOf(i),
    {
      id: i,
      name: `${pick(WORDS)} ${pick(WORDS)} ${below(100_000)}`,
      category: pick(CATEGORIES),
      price: below(100_000) / 100,
      stock: below(1000),
      active: below(4) > 0,
      barcode: String(4_000_000_000_000 + below(1e11)),
      updated: 1_700_000_000_000 + below(1e10),
    },
  ]);
  // Like records from a file, these then have flat strings instead of ropes.
  return JSON.parse(JSON.stringify(entries));
}

function vegaFile(name: string): Bun.BunFile {
  return Bun.file(new URL(`../data/${name}`, import.meta.resolve("vega-datasets")));
}

export const DATA_SETS: Readonly<Record<string, DataSet>> = {
  products: { what: "1,000,000 products", load: async () => products(), field: ["price"] },
  zipcodes: {
    what: "42,049 ZIP codes",
    async load() {
      const lines = (await vegaFile("zipcodes.csv").text()).trim().split("\n").slice(1);
      const entries = lines.map(line => {
        const [zip, latitude, longitude, city, state, county] = line.split(",");
        return [zip, { latitude: Number(latitude), longitude: Number(longitude), city, state, county }];
      });
      return JSON.parse(JSON.stringify(entries));
    },
    field: ["city"],
  },
  earthquakes: {
    what: "1,707 earthquakes",
    async load() {
      const { features } = (await vegaFile("earthquakes.json").json()) as { features: Row[] };
      return features.map(feature => [feature.id as string, feature]);
    },
    field: ["properties", "sig"],
  },
};
