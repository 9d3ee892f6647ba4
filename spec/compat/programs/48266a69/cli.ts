// Uses the flags that this release added, as a script does.
import { Store } from "plasmid-store";
import { encode } from "plasmid-store/codec";
import { save } from "plasmid-store/snapshot";

const { bin } = await Bun.file("node_modules/plasmid-store/package.json").json();

function status(line: string): void {
  const command = [process.execPath, `node_modules/plasmid-store/${bin.plasmid}`, ...line.split(" ")];
  console.log(`${line}: ${Bun.spawnSync(command).exitCode}`);
}

await Bun.write("rates.json", '{"rates":{"EUR":1,"NOK":11}}');
await Bun.write("value.bin", encode({ a: [1, 2, 3] }));
{
  using store = Store.open("main", { capacity: "4MiB", lifetime: "last-close" });
  status("put rates rates.json --store main --as map --path rates --pin-name --max-expansion 100");
  await save(store, "main.save");
}
status("load main.save --max-expansion 100");
status("inspect value.bin --max-expansion 100");
{
  using store = Store.open("main", { mustExist: true });
  console.log(`loaded: ${JSON.stringify(store.peek("rates"))}`);
}
Store.destroy("main");
