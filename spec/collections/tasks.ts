import { SharedList, type SharedMap } from "../../src/collections/index.ts";
import { task } from "../../src/tasks/index.ts";
import type { Product } from "./support.ts";

export const pricesOf = task(import.meta, "pricesOf", (catalog: SharedMap<string, Product>) =>
  SharedList.from(catalog.keys().map(sku => catalog.getIn(sku, "price", "net"))),
);

export const withoutFirst = task(import.meta, "withoutFirst", (catalog: SharedMap<string, Product>) =>
  catalog.without(catalog.keys().take(1)),
);
