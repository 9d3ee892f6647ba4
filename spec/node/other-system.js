// An application on a system without a native core. Its arguments are that system, and a file for a snapshot.
import { deepStrictEqual as equal } from "node:assert";
import { AsyncLocalStorage } from "node:async_hooks";

const [platform, file] = process.argv.slice(2);
Object.defineProperty(process, "platform", { value: platform });
if (platform === "win32") for (const name of ["getuid", "geteuid", "getgid", "getegid"]) process[name] = undefined;
process.removeAllListeners("warning");
process.on("warning", ({ name, message }) => name === "PlasmidWarning" && console.log(message.split(":")[0]));

// A framework may load the package while it handles a request.
const request = new AsyncLocalStorage();
request.enterWith("first request");
const { Store } = await import("plasmid-store");
const { Cache } = await import("plasmid-store/cache");
const { Channel } = await import("plasmid-store/channel");
const { SharedMap } = await import("plasmid-store/collections");
const { load, save } = await import("plasmid-store/snapshot");
const { Counter, Lock, RateLimiter } = await import("plasmid-store/sync");
const { Pool, task } = await import("plasmid-store/tasks");

const store = Store.open("shop", { capacity: "32MiB" });
equal([store.shared, Store.list()], [false, ["shop"]]);
const pending = store.get("prices");
const draft = store.allocate(Float64Array, 100_000, { name: "prices", pin: true });
draft.view.fill(8.5);
draft.seal();
const prices = await pending;
store.put(SharedMap.from(Array.from({ length: 5000 }, (_, i) => [i, { id: i }])), { name: "users", pin: true });
store.update("users", users => users.with([[7, { id: -7 }]]));
new Counter(store, "orders").add(3);
(await Lock.acquire(store, "till")).release();
const limiter = new RateLimiter(store, "logins", { limit: 1, window: "1h" });
equal([limiter.take("ann").ok, limiter.take("ann").ok], [true, false]);
await Channel.open(store, "mail").send("hello");

// Six times the capacity, without a turn of the event loop.
for (let i = 0; i < 200; i++) equal(store.peek(store.put(new Uint8Array(1 << 20).fill(i)))[999], i);

await save(store, file);
const restored = Store.open("restored");
await load(restored, file);
equal([restored.peek("users").get(7), new Counter(restored, "orders").value], [{ id: -7 }, 3n]);
for await (const message of Channel.open(restored, "mail")) {
  equal(message, "hello");
  break;
}

// Computations that reuse one buffer must each store their own value.
const cache = Cache.open("pages");
const scratch = new Uint8Array(100);
await Promise.all([1, 2].map(n => cache.getOrSet(`page ${n}`, async () => scratch.fill(n))));
equal([cache.get("page 1")[0], cache.get("page 2")[0]], [1, 2]);

const inspect = task(import.meta, "inspect", array => [array.length, request.getStore()]);
const pool = await Pool.open("work", { workers: 2 });
equal(await pool.run(inspect, prices), [100_000, undefined]);
await pool.close();

// The memory has grown since this array was read.
console.log(prices[99_999]);
