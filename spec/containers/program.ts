/** A program in an emulated container. It answers each message with the result of a call. */
import { dirname } from "node:path";
import { Cache } from "../../src/cache/index.ts";
import { ModuleBundles } from "../../src/cluster/tasks/module-bundles.ts";
import { Store } from "../../src/index.ts";
import { Lock, RateLimiter } from "../../src/sync/index.ts";
import { Pool } from "../../src/tasks/index.ts";
import { double } from "./tasks.ts";

const directory = process.argv[2]!;
const store = Store.open("main", { directory, capacity: "16MiB", callSites: true });
const cache = Cache.open<number>("pages", { directory, capacity: "4MiB" });
const limiter = new RateLimiter(store, "api", { limit: 3, window: "1h", keys: 16 });
const kept: unknown[] = [];

const calls = {
  put: (name: string) => void kept.push(store.put(new Uint8Array(100_000), { name })),
  lease: (name: string) => void kept.push(store.lease(name)),
  create: (name: string) => void kept.push(store.allocate(Uint8Array, 100, { name })),
  waitFor: (name: string) => void store.get(name).catch(() => {}),
  usage: () => store.usage(),
  lock: async (timeoutMs: number) => void kept.push(await Lock.acquire(store, "migrate", { timeout: timeoutMs })),
  set: (key: string, ttl: string) => cache.set(key, 1, { ttl }),
  get: (key: string) => cache.get(key) ?? null,
  cacheProcesses: () => [...cache.stats().processes],
  take: () => limiter.take("user"),
  uptimeMs: () => store.internals.node.uptimeMs(),
  async runTask() {
    await using pool = await Pool.open("main", { directory, workers: 1 });
    return await pool.get(double.submit(21));
  },
  async saveBundle() {
    const { path, arrived } = new ModuleBundles().saveBundle("module", "1", async () => "", directory);
    await arrived;
    return dirname(path);
  },
  exit: () => process.exit(),
};

export type Calls = typeof calls;

process.on("message", async ([name, ...args]: [keyof Calls, ...never[]]) => {
  try {
    process.send!({ result: await Reflect.apply(calls[name], undefined, args) });
  } catch (error) {
    process.send!({ error: String(error) });
  }
});
