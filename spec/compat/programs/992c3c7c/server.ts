// Uses what this release added to the server and its HTTP API.
import { Store } from "plasmid-store";
import { Channel } from "plasmid-store/channel";
import { load } from "plasmid-store/snapshot";
import { Counter } from "plasmid-store/sync";
import { Pool } from "plasmid-store/tasks";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);

const { bin } = await Bun.file("node_modules/plasmid-store/package.json").json();
const flags = "main --capacity 16MiB --workers 0-1 --modules . --snapshot . --snapshot-every 1h".split(" ");
await using server = Bun.spawn([process.execPath, `node_modules/plasmid-store/${bin.plasmid}`, "serve", ...flags], {
  stderr: "pipe",
});
const pool = await Pool.connect("main", { timeoutMs: "1m" });
let log = "";
for await (const part of server.stderr.pipeThrough(new TextDecoderStream()).values({ preventCancel: true })) {
  log += part;
  if (log.includes(" ready ")) break;
}
new Counter(pool.store, "hits").add(3);
{
  using jobs = Channel.open<string>(pool.store, "jobs");
  await jobs.send("bad");
  for await (const job of jobs.leased({ maxAttempts: 1, deadLetter: "failed" })) {
    job.retry({ error: new TypeError("no address") });
    break;
  }
}

const unix = `${process.env.PLASMID_DIRECTORY}/serve.sock`;
const headers = { accept: "application/json", "content-type": "application/json" };
const request = (method: string, path: string, body?: string) =>
  fetch(`http://localhost${path}`, { method, body, headers, unix });
const main = "/v1/stores/main";
for (const [method, path] of [
  ["GET", "/healthz"],
  ["GET", `${main}/counters`],
  ["GET", `${main}/channels`],
  ["GET", `${main}/channels/failed?state=ready&limit=1`],
  ["POST", `${main}/channels/failed/requeue`],
  ["POST", `${main}/channels/jobs/purge`],
] as const) {
  const response = await request(method, path);
  say(`${method} ${path}`, response.status);
  console.log(`keys ${path}: ${[...new Set(pathsOf(await response.json()))].sort().join(" ")}`);
}
const catalog = `${main}/objects/catalog`;
say("entries", [
  (await request("PUT", `${catalog}?key=sku&pin`, '[{"sku":"a"},{"sku":"b"}]')).status,
  (await request("PUT", `${catalog}?key=sku&merge`, '[{"sku":"c"}]')).status,
  (await request("DELETE", `${catalog}?key=a`)).status,
  await (await request("GET", catalog)).json(),
]);
say("stop an actor", (await request("DELETE", `${main}/actors/none`)).status);

await pool.close({ drain: true });
server.kill("SIGTERM");
say("exit", await server.exited);
Store.destroy("main");
using restored = Store.open("restored", { capacity: "16MiB", lifetime: "last-close" });
await load(restored, "main.save");
say("snapshot", [Number(new Counter(restored, "hits").value), restored.peek("catalog")]);

function pathsOf(value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap(pathsOf);
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => [key, ...pathsOf(inner).map(path => `${key}.${path}`)]);
}
