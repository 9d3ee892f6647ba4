// Uses what this release added to tasks, actors and the HTTP API, through one server.
import { AsyncLocalStorage } from "node:async_hooks";
import { type PlasmidError, Store } from "plasmid-store";
import { Cache } from "plasmid-store/cache";
import { SharedMap } from "plasmid-store/collections";
import { Actor, actor, Pool, propagateContext, task } from "plasmid-store/tasks";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);
const keys = (what: string, value: object) => console.log(`keys ${what}: ${Object.keys(value).sort().join(" ")}`);
const failure = (work: Promise<unknown>) => work.catch((error: PlasmidError) => [error.name, error.code]);

const user = new AsyncLocalStorage<string>();
propagateContext<string>("user", { capture: () => user.getStore(), restore: (id, run) => user.run(id, run) });

const greet = task(import.meta, "greet", (word: string) => `${word} ${user.getStore()}`, { retryDelayMs: "10ms" });
const Tally = actor(
  import.meta,
  "Tally",
  class {
    total = 0;
    add(by: number): number {
      this.total += by;
      return this.total;
    }
  },
);

if (import.meta.main) {
  const { bin } = await Bun.file("node_modules/plasmid-store/package.json").json();
  const cache = Cache.open("pages", { capacity: "1MiB" });
  cache.set("home", "<p>");
  const flags = "main cache/pages --capacity 16MiB --workers 1 --modules . --base-path /tools".split(" ");
  await using server = Bun.spawn([process.execPath, `node_modules/plasmid-store/${bin.plasmid}`, "serve", ...flags], {
    stderr: "pipe",
  });
  let log = "";
  for await (const part of server.stderr.pipeThrough(new TextDecoderStream()).values({ preventCancel: true })) {
    log += part;
    if (log.includes(" ready ")) break;
  }

  const pool = await Pool.connect("main");
  say("isConnected", pool.isConnected);
  say("run", await user.run("Ada", () => pool.run(greet.with({ priority: 1, timeoutMs: "1m" }), "hello")));
  say("map", await user.run("Bob", () => pool.map(greet, ["hi"], { timeoutMs: "1m" })));
  {
    await using tally = await Tally.getOrCreate({ name: "tally", pool });
    const same = await Tally.getOrCreate({ name: "tally" });
    say("getOrCreate", [await tally.add(1), await same.with({ timeoutMs: "1m" }).add(2)]);
    say("names", [await failure(Tally.create({ name: "tally" })), await failure(Tally.lookup("none"))]);
    keys("actor", (await Actor.list())[0]!);
  }
  pool.store.put(SharedMap.from({ "sku-17": { net: 12 } }), { name: "catalog", pin: "name" });

  const unix = `${process.env.PLASMID_DIRECTORY}/serve.sock`;
  const request = (path: string, init: RequestInit = {}) =>
    fetch(`http://localhost/tools/v1${path}`, { ...init, unix });
  const catalog = "/stores/main/objects/catalog";
  say("key", await (await request(`${catalog}?key=sku-17`, { headers: { accept: "application/json" } })).json());
  const headers = { "content-type": "text/plain", "if-none-match": "*" };
  const create = async () =>
    (await request("/stores/main/objects/a?pin", { method: "PUT", body: "a", headers })).status;
  const remove = async (tag: string) =>
    (await request("/stores/main/objects/a", { method: "DELETE", headers: { "if-match": tag } })).status;
  say("If-None-Match", [await create(), await create()]);
  const tag = (await request("/stores/main/objects/a")).headers.get("etag")!;
  say("If-Match", [await remove('"another"'), await remove(tag)]);
  // Another thread of the server takes the first sample.
  const history = async () => (await (await request("/stores/main/history")).json()) as { samples: unknown[] };
  while ((await history()).samples.length === 0) await Bun.sleep(10);
  for (const path of [
    "/caches",
    "/stores/cache%2Fpages/entries",
    "/stores/main/tasks/recent",
    "/stores/main/history",
  ]) {
    const response = await request(path);
    say(path, response.status);
    console.log(`keys ${path}: ${[...new Set(pathsOf(await response.json()))].sort().join(" ")}`);
  }

  await pool.close();
  cache.close();
  server.kill("SIGTERM");
  say("exit", await server.exited);
  Store.destroy("main");
  Cache.destroy("pages");
}

function pathsOf(value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap(pathsOf);
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => [key, ...pathsOf(inner).map(path => `${key}.${path}`)]);
}
