// Uses what this release added to the HTTP API.
import { Store } from "plasmid-store";

const { bin } = await Bun.file("node_modules/plasmid-store/package.json").json();
const flags = "main --capacity 16MiB --allow-classes --no-overflow".split(" ");
await using server = Bun.spawn([process.execPath, `node_modules/plasmid-store/${bin.plasmid}`, "serve", ...flags], {
  stderr: "pipe",
});
let log = "";
for await (const part of server.stderr.pipeThrough(new TextDecoderStream()).values({ preventCancel: true })) {
  log += part;
  if (log.includes(" ready ")) break;
}

const unix = `${process.env.PLASMID_DIRECTORY}/serve.sock`;
const headers = { accept: "application/json", "content-type": "text/csv" };
for (const [method, path, body] of [
  ["PUT", "prices?as=list&no-header&columns=sku,price:number&null=NA&pin", "a,2.5\nb,NA\n"],
  ["GET", "prices"],
  ["PUT", "rows?as=list&header&delimiter=tab&no-quotes&ragged&pin", 'sku\tname\n1\t"tea\n2\n'],
  ["GET", "rows"],
  ["PUT", "names?as=list&header&encoding=windows-1252&pin", Buffer.from("sku,name\n1,caf\xe9\n", "latin1")],
  ["GET", "names"],
] as const) {
  const response = await fetch(`http://localhost/v1/stores/main/objects/${path}`, { method, body, headers, unix });
  console.log(`${method} ${path}: ${method === "GET" ? JSON.stringify(await response.json()) : response.status}`);
}

server.kill("SIGTERM");
console.log(`exit: ${await server.exited}`);
Store.destroy("main");
