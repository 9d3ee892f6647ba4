/** Fills a store for the page's test, and works on it until it is killed: it puts so much that the store spills and evicts. */
import * as flechette from "@uwdata/flechette";
import { useArrow } from "../../src/arrow/index.ts";
import { SharedMap } from "../../src/collections/index.ts";
import { type ObjectRef, Store } from "../../src/index.ts";
import { Tensor } from "../../src/tensor/index.ts";

useArrow(flechette);
using store = Store.open("main", { directory: process.argv[2]!, mustExist: true });

store.put(
  new Tensor(
    Float32Array.from({ length: 40_000 }, (_, i) => Math.sin(i / 50) * i),
    [200, 200],
  ),
  {
    name: "features/image",
    pin: true,
  },
);
const cities = { id: Int32Array.of(1, 2, 3), name: ["Lyon", "<b>Oslo</b>", "Quito"] };
store.put(flechette.tableFromArrays(cities), { name: "tables/cities", pin: true });
const products = Array.from({ length: 1000 }, (_, i) => [`<i>sku-${i}</i>`, { price: i, tags: ["new"] }] as const);
store.put(SharedMap.from(products), { name: "catalog", pin: true });
const part = store.put({ weights: new Float64Array(1000) }, { name: "models/part" });
store.put(
  { title: "<img src=x onerror=alert(1)>", layers: [64, 64, 10], part, trained: new Date("2026-11-20T08:00:00Z") },
  { name: "models/current", pin: true },
);
store.put("text", { name: "<script>alert(1)</script>", pin: true });
store.put(new Uint8Array(3_000_000), { name: "models/weights", pin: true });
using view = store.lease("models/weights");
if ((view.value as Uint8Array).length === 0) throw new Error("the view has no bytes");
console.log("ready");

/** Refs keep their objects, so a store without space for them spills. */
const kept: ObjectRef[] = [];
for (let i = 0; ; i++) {
  const wave = 1 + Math.sin(i / 40) * 0.7;
  for (let j = 0; j < 8 * wave; j++) {
    const name = `frames/${i % 500}/${j}`;
    kept.push(store.put(new Uint8Array(60_000 * wave), { name, replace: true, pin: false }));
  }
  kept.splice(0, kept.length - 600);
  if (i % 3 === 0) store.peek(kept[0]!);
  await Bun.sleep(25);
}
