// Uses the flags that this release added, as a script does.
import { Store } from "plasmid-store";

const { bin } = await Bun.file("node_modules/plasmid-store/package.json").json();

await Bun.write("products.csv", "sku;price;active\na;2,5;yes\nb;;no\n");
await Bun.write("words.txt", "tea\ncoffee\n");
using store = Store.open("main", { capacity: "4MiB", lifetime: "last-close" });
for (const line of [
  "catalog products.csv --key sku --columns price:number,active:boolean",
  "rows products.csv --csv",
  "words words.txt --lines",
]) {
  const args = `put ${line} --store main --pin-name`.split(" ");
  const { exitCode } = Bun.spawnSync([process.execPath, `node_modules/plasmid-store/${bin.plasmid}`, ...args]);
  console.log(`put ${line}: ${exitCode} ${JSON.stringify(store.peek(args[1]!))}`);
}
