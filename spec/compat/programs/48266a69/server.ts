// Uses what this release added to the server and its HTTP API.
import { Store } from "plasmid-store";
import { Pool } from "plasmid-store/tasks";

const { bin } = await Bun.file("node_modules/plasmid-store/package.json").json();
const flags = "main --capacity 16MiB --workers 0-1 --modules . --max-processes 2 --max-expansion 100".split(" ");
await using server = Bun.spawn([process.execPath, `node_modules/plasmid-store/${bin.plasmid}`, "serve", ...flags], {
  stderr: "pipe",
});
const pool = await Pool.connect("main", { timeout: "1m", reconnectTimeout: "1m", lockTimeout: "1m", fullTimeout: 100 });
let log = "";
for await (const part of server.stderr.pipeThrough(new TextDecoderStream()).values({ preventCancel: true })) {
  log += part;
  if (log.includes(" ready ")) break;
}

const unix = `${process.env.PLASMID_DIRECTORY}/serve.sock`;
const headers = { accept: "application/json", "content-type": "application/json" };
for (const [method, path, body] of [
  ["PUT", "catalog?key-field=sku&pin", '[{"sku":"a"},{"sku":"b"}]'],
  ["PUT", "catalog?entry=c", '{"sku":"c"}'],
  ["GET", "catalog?entry=c"],
  ["DELETE", "catalog?entry=a"],
  ["DELETE", "catalog?sku=b"],
  ["PUT", "catalog?key=sku", '[{"sku":"d"}]'],
  ["GET", "catalog"],
  ["PUT", "rates?as=map&path=rates&pin", '{"rates":{"EUR":1,"NOK":11}}'],
  ["GET", "rates?entry=NOK"],
]) {
  const response = await fetch(`http://localhost/v1/stores/main/objects/${path}`, { method, body, headers, unix });
  console.log(`${method} ${path}: ${method === "GET" ? JSON.stringify(await response.json()) : response.status}`);
}

await pool.close();
server.kill("SIGTERM");
console.log(`exit: ${await server.exited}`);
Store.destroy("main");
