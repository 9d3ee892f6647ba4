// Uses `plasmid serve` through a configuration file, environment variables, HTTP and a connected pool.
import { writeFileSync } from "node:fs";
import { Store } from "plasmid-store";
import { ConnectedPool, LinkedPool, Pool, task } from "plasmid-store/tasks";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);
const keys = (what: string, value: object) => console.log(`keys ${what}: ${Object.keys(value).sort().join(" ")}`);

const add = task(import.meta, "add", (a: number, b: number) => a + b);

if (import.meta.main) {
  const { bin } = await Bun.file("node_modules/plasmid-store/package.json").json();
  writeFileSync("plasmid.toml", 'stores = ["main"]\ncapacity = "1GiB"\nmodules = ["."]\nmax-body = "1KiB"\n');
  await using server = Bun.spawn(
    [process.execPath, `node_modules/plasmid-store/${bin.plasmid}`, "serve", "--workers", "1"],
    {
      env: { ...process.env, PLASMID_CONFIG: "plasmid.toml", PLASMID_CAPACITY: "16MiB", PLASMID_LOG: "json" },
      stderr: "pipe",
    },
  );
  let log = "";
  for await (const part of server.stderr.pipeThrough(new TextDecoderStream()).values({ preventCancel: true })) {
    log += part;
    if (/"ready".*\n/.test(log)) break;
  }
  keys("log", JSON.parse(log.split("\n").find(line => line.includes('"ready"'))!));

  const unix = `${process.env.PLASMID_DIRECTORY}/serve.sock`;
  const request = (path: string, init: RequestInit = {}) => fetch(`http://localhost${path}`, { ...init, unix });
  /** Prints the status, and the error code or the paths of all keys in a JSON body. */
  const describe = async (method: string, path: string, type?: string, body?: string) => {
    const response = await request(path, { method, body, headers: type ? { "content-type": type } : {} });
    const text = await response.text();
    const json = response.headers.get("content-type")?.includes("json") && text !== "" ? JSON.parse(text) : undefined;
    say(`${method} ${path}`, [response.status, json?.error?.code]);
    if (json !== undefined) console.log(`keys ${path}: ${[...new Set(pathsOf(json))].sort().join(" ")}`);
  };

  const objects = "/v1/stores/main/objects";
  await describe("PUT", `${objects}/a?pin`, "application/json", '{"x":[1,2]}');
  await describe("PUT", `${objects}/a`, "text/plain", "taken");
  await describe("PUT", `${objects}?name=b/c&replace&pin`, "application/octet-stream", "0123456789");
  await describe("PUT", `${objects}/large`, "application/json", JSON.stringify("x".repeat(2000)));
  say("json", await (await request(`${objects}/a`, { headers: { accept: "application/json" } })).json());
  const range = await request(`${objects}/b%2Fc`, { headers: { range: "bytes=2-4" } });
  say("range", [range.status, range.headers.get("content-range"), range.headers.has("etag"), await range.text()]);
  for (const action of ["pin", "touch", "unpin"]) await describe("POST", `${objects}/a/${action}`);
  for (const path of ["/healthz", "/readyz", "/v1/stores", `${objects}?prefix=a&limit=1`, `${objects}/none`]) {
    await describe("GET", path);
  }
  for (const path of ["stats", "usage", "holders", "heap", "preview?name=a"])
    await describe("GET", `/v1/stores/main/${path}`);
  for (const path of ["/v1/stores/none/stats", "/v1/cluster", "/none"]) await describe("GET", path);
  await describe("DELETE", `${objects}/a`);

  const pool = await Pool.connect("main", { socket: unix, queue: 100, logs: false });
  say("pool", [
    pool instanceof ConnectedPool,
    pool instanceof LinkedPool,
    pool.workers,
    await pool.get(add.submit(1, 2)),
  ]);
  say("capacity", pool.store.stats().capacity);
  keys("tasks", (await (await request("/v1/stores/main/tasks")).json()) as object);
  await pool.close();
  const metrics = await (await request("/metrics")).text();
  console.log(`keys metrics: ${metrics.match(/^\w+/gm)!.sort().join(" ")}`);
  say("metric", /^plasmid_capacity_bytes.*/m.exec(metrics)?.[0]);

  server.kill("SIGTERM");
  say("exit", await server.exited);
  Store.destroy("main");
}

function pathsOf(value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap(pathsOf);
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => [key, ...pathsOf(inner).map(path => `${key}.${path}`)]);
}
