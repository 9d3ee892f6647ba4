/**
 * Runs on Node.js. Looks up every product, and responds with the private memory of the whole process. Arguments: the
 * table or "nothing", the store, and LMDB's path. Each table loads only its own library.
 */
import { PRODUCTS, type Row, skuOf } from "../../collections/data.ts";
import { lmdbOpener } from "../../collections/lmdb.ts";
import { respond } from "../../run/child.ts";
import { privateMiB } from "../../run/private-memory.ts";

type Table = { get(key: string): Row | undefined };

const [kind, name, path] = process.argv.slice(2) as [string, string, string];

async function open(): Promise<Table> {
  if (kind === "lmdb") return (await lmdbOpener({ path }))();
  const { Store } = await import("../../../src/index.ts");
  await import("../../../src/collections/index.ts");
  return Store.open(name, { directory: process.env.PLASMID_PERF_FOLDER!, mustExist: true }).getSync<Table>("shared");
}

if (kind !== "nothing") {
  const table = await open();
  for (let i = 0; i < PRODUCTS; i++) {
    const id = (i * 7919) % PRODUCTS;
    if (table.get(skuOf(id))!.id !== id) throw new Error(`wrong record for ${skuOf(id)}`);
  }
}
respond(privateMiB());
