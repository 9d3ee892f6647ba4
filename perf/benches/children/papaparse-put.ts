/** Does what `plasmid put products FILE --key sku` does, with papaparse. Arguments: the store and the file. */
import { createReadStream } from "node:fs";
import { createRequire } from "node:module";
import { Readable } from "node:stream";
import { SharedMap } from "../../../src/collections/index.ts";
import { openStore } from "../../run/bench.ts";

type Product = { sku: string };

const [name, file] = process.argv.slice(2) as [string, string];
const input = createReadStream(file, "utf8");
// papaparse's own stream passes single rows, which is much slower than chunks.
const batches = new Readable({ objectMode: true, highWaterMark: 1, read: () => input.resume() });
createRequire(import.meta.url)("papaparse").parse(input, {
  header: true,
  skipEmptyLines: true,
  chunk: ({ data }: { data: Product[] }) => batches.push(data) || input.pause(),
  complete: () => batches.push(null),
});

async function* entries(): AsyncGenerator<[string, Product]> {
  for await (const batch of batches) for (const product of batch as Product[]) yield [product.sku, product];
}

using store = openStore(name);
await store.putAsync(await SharedMap.fromAsync(entries()), { name: "products", replace: true });
