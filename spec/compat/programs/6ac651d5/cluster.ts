// Uses what this release added to clusters. REDIS_URL is the cluster directory.
import { writeFileSync } from "node:fs";
import { Store } from "plasmid-store";
import { Pool } from "plasmid-store/tasks";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);
const keys = (what: string, value: object) => console.log(`keys ${what}: ${Object.keys(value).sort().join(" ")}`);

const { bin } = await Bun.file("node_modules/plasmid-store/package.json").json();
const plasmid = [process.execPath, `node_modules/plasmid-store/${bin.plasmid}`];
writeFileSync("tokens", "write only-known-in-this-test\n", { mode: 0o600 });
const flags = [
  ..."--capacity 16MiB --listen 127.0.0.1:0 --token-file tokens --workers 1 --modules .".split(" "),
  ..."--node-timeout 60 --restart-grace 5 --lineage-memory 1MiB".split(" "),
];
await using server = Bun.spawn([...plasmid, "serve", "main", ...flags, "--cluster", process.env.REDIS_URL!], {
  stderr: "pipe",
});
let log = "";
for await (const part of server.stderr.pipeThrough(new TextDecoderStream()).values({ preventCancel: true })) {
  log += part;
  if (log.includes(" ready ")) break;
}

const pool = await Pool.connect("main");
{
  using ref = await pool.store.putAsync("hello", { name: "greeting", anywhere: true });
  const current = pool.store.current("greeting", { anywhere: true });
  say("anywhere", [await pool.store.get("greeting", { anywhere: true }), (await current.ready).value]);
  pool.store.free(ref);
}
await pool.close();

const unix = `${process.env.PLASMID_DIRECTORY}/serve.sock`;
const request = (path: string) => fetch(`http://localhost${path}`, { unix });
const { nodes } = (await (await request("/v1/cluster")).json()) as { nodes: { state: string }[] };
say("state", nodes[0]!.state);
say("drain", await Bun.spawn([...plasmid, "drain"], { stdio: ["ignore", "ignore", "ignore"] }).exited);
const status = (await (await request("/v1/cluster/drain")).json()) as { state: string };
keys("drain", status);
say("drained", [status.state, (await request("/readyz")).status]);

server.kill("SIGTERM");
say("exit", await server.exited);
Store.destroy("main");
