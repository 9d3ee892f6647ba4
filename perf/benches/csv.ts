/** The CPU time of `plasmid put` for a CSV file, against a program that builds the same SharedMap with papaparse. */
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { DATA_SETS } from "../collections/data.ts";
import { destroyStore, directory, diskDirectory, newStore, times } from "../run/bench.ts";
import { against, report } from "../run/report.ts";

/** About 20 MB. */
const ROWS = 220_000;

const file = join(diskDirectory, "products.csv");
const products = (await DATA_SETS.products!.load()).slice(0, ROWS);
const lines = products.map(([sku, row], i) => {
  const cells = i % 10 === 0 ? { ...row, name: `"${row.name}, ""new"""` } : row;
  return `${sku},${Object.values(cells)}\n`;
});
await Bun.write(file, `sku,${Object.keys(products[0]![1])}\n${lines.join("")}`);

const store = newStore({ capacity: "256MiB" });
const flags = ["--key", "sku", "--replace", "--store", store.name, "--directory", directory];
const rounds = Array.from({ length: times(7) }, () => ({
  own: cpuMs("src/cli/main.ts", "put", "products", file, ...flags),
  peer: cpuMs("perf/benches/children/papaparse-put.ts", store.name, file),
}));
const column = (name: "own" | "peer") => rounds.map(round => round[name]);
report({
  what: "import 20 MB of CSV into a SharedMap, CPU time",
  ...against("papaparse", "ms", column("own"), column("peer")),
});
destroyStore(store);

function cpuMs(script: string, ...args: string[]): number {
  const { success, stderr, resourceUsage } = Bun.spawnSync([process.execPath, join(root, script), ...args]);
  if (!success) throw new Error(String(stderr));
  return Number(resourceUsage.cpuTime.total) / 1000;
}
