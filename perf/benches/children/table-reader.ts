/** A child process. Opens a table of products, looks up a million records, and reports its growth in private memory. */
import { do_not_optimize } from "mitata";
import { DATA_SETS, PRODUCTS, skuOf } from "../../collections/data.ts";
import { TABLES, type TableName } from "../../collections/tables.ts";
import { openStore } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";
import { privateMiB } from "../../run/private-memory.ts";

const [table, name, path] = process.argv.slice(2) as [TableName, string, string];
using store = openStore(name);
const open = await TABLES[table].opener({ store, path }, DATA_SETS.products!.field);
const before = privateMiB();
const reader = open();
for (let i = 0; i < PRODUCTS; i++) do_not_optimize(reader.record(skuOf((i * 7919) % PRODUCTS)));
respond(privateMiB() - before);
