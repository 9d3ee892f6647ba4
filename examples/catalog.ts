// Three servers answer lookups from one catalogue in shared memory, while a loader replaces it.
// Run: node examples/catalog.ts
// Output:
//   version 1: Product 17 costs 18, 18, 18
//   version 2: Product 17 costs 19, 19, 19
//   version 3: Product 17 costs 20, 20, 20
//   every request during the updates was answered
import { setTimeout } from "node:timers/promises";
import { Store } from "plasmid-store";
import { SharedMap } from "plasmid-store/collections";
import { listen } from "./support/listen.ts";
import { isPart, startPart } from "./support/start-part.ts";

interface Product {
  name: string;
  price: { net: number; currency: string };
}

/** Runs one server in its own process. It holds no copy of the catalogue: each request decodes one record. */
export async function serve(name: string, id: string): Promise<void> {
  using store = Store.open(name);
  const catalog = await store.current<SharedMap<string, Product>>("catalog").ready;
  await using server = await listen((request, response) => {
    const product = catalog.value.get(request.url!.replace("/products/", ""));
    if (product) response.end(JSON.stringify(product));
    else response.writeHead(404).end("no such product");
  });
  store.put(server.url, { name: `servers/${id}` });
  await store.get("stop");
}

/** Stands in for a database cursor or a large file. */
async function* loadProducts(version: number): AsyncGenerator<[string, Product]> {
  for (let i = 0; i < 50_000; i++) {
    if (i % 5000 === 0) await setTimeout(1);
    yield [`sku-${i}`, { name: `Product ${i}`, price: { net: i + version, currency: "EUR" } }];
  }
}

if (!isPart) {
  using store = Store.open("catalog", { capacity: "64MiB", lifetime: "last-close" });
  const ids = ["1", "2", "3"];
  const servers = ids.map(id => startPart(store, import.meta, serve, id));
  const publish = async (version: number) => {
    // Readers see the old version or the new one, never a mix. The old one is freed when they have all moved on.
    store.put(await SharedMap.fromAsync(loadProducts(version)), { name: "catalog", replace: true });
  };
  await publish(1);
  const urls = await store.get<string>(ids.map(id => `servers/${id}`));
  const askAll = () =>
    Promise.all(urls.map(async url => (await (await fetch(`${url}products/sku-17`)).json()) as Product));

  for (const version of [1, 2, 3]) {
    let isPublished = version === 1;
    if (!isPublished) void publish(version).then(() => (isPublished = true));
    while (!isPublished) await askAll(); // throws if a server has no product
    const products = await askAll();
    console.log(`version ${version}: ${products[0]!.name} costs ${products.map(({ price }) => price.net).join(", ")}`);
  }
  console.log("every request during the updates was answered");
  store.put(true, { name: "stop" });
  await Promise.all(servers);
}
