// Uses what this release added to the HTTP API.
import { Store } from "plasmid-store";

const { bin } = await Bun.file("node_modules/plasmid-store/package.json").json();
const flags = "main --capacity 16MiB".split(" ");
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
  ["PUT", "catalog?key-field=sku&columns=price:number&pin", "sku,price\na,2.5\nb,\n"],
  ["GET", "catalog"],
  ["PUT", "rows?as=list&pin", 'sku,name\na,"tea, green"\n'],
  ["GET", "rows"],
  ["PUT", "broken?as=list&pin", "sku,name\na,b,c\n"],
]) {
  const response = await fetch(`http://localhost/v1/stores/main/objects/${path}`, { method, body, headers, unix });
  console.log(`${method} ${path}: ${method === "GET" ? JSON.stringify(await response.json()) : response.status}`);
}

server.kill("SIGTERM");
console.log(`exit: ${await server.exited}`);
Store.destroy("main");
