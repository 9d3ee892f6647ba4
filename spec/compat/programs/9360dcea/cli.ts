// Uses the flags that this release added, as a script does.
import { Store } from "plasmid-store";
import { encode } from "plasmid-store/codec";

const { bin } = await Bun.file("node_modules/plasmid-store/package.json").json();

using store = Store.open("main", { capacity: "4MiB", lifetime: "last-close" });
for (const [flags, input] of [
  ["--csv --header", "id,id\n1,2\n"],
  ["--csv --no-header --columns sku,price:number", "a,2.5\nb,Inf\n"],
  ["--csv --header --delimiter :", "sku:name\n1:tea, green\n"],
  ["--csv --header --encoding windows-1252", Buffer.from("sku;name\n1;caf\xe9 \x80\n", "latin1")],
  ["--csv --header --delimiter tab --no-quotes", 'sku\tname\n1\t"tea\n'],
  ["--csv --header --delimiter tab --quotes", 'sku\tname\n1\t"tea"\n'],
  ["--csv --header --null NA --null -", "sku,name\n1,NA\n2,-\n"],
  ["--csv --header --ragged", "sku,name\n1\n2,tea,green\n"],
  ["--encoded --allow-classes", encode({ type: Float32Array }, { automaticNames: true })],
] as const) {
  await Bun.write("input", input);
  const args = `put rows input ${flags} --store main --pin-name --replace`.split(" ");
  const { exitCode } = Bun.spawnSync([process.execPath, `node_modules/plasmid-store/${bin.plasmid}`, ...args]);
  const rows = JSON.stringify(store.peek("rows"), (_, value) =>
    value === Infinity ? "Infinity" : (value?.BYTES_PER_ELEMENT ?? value),
  );
  console.log(`put ${flags}: ${exitCode} ${rows}`);
}
