// The program of mixed.spec.ts, for both runtimes. It answers each line with the result of that command.
import { createInterface } from "node:readline";
import { setImmediate } from "node:timers/promises";
import { Store } from "plasmid-store";
import { Cache } from "plasmid-store/cache";
import { Channel } from "plasmid-store/channel";
import type { SharedMap } from "plasmid-store/collections";
import { Lock } from "plasmid-store/sync";

type Accounts = SharedMap<string, number>;

const [name, directory] = process.argv.slice(2) as [string, string];
const runtime = process.versions.bun === undefined ? "node" : "bun";
const store = Store.open(name, { directory });
const cache = Cache.open<string>(`${name}/cache`, { directory, capacity: "4MiB" });
const jobs = Channel.open<string>(store, "jobs");
const updates = Channel.open<number>(store, "updates");
const held: unknown[] = [];
let pending: Promise<unknown>;

/** Moves one unit between two accounts, and counts that. Returns the count. */
function transfer(): number {
  const next = store.update<Accounts>("accounts", old => {
    const count = old!.get(runtime)! + 1;
    const [from, to] = [`a${count % 500}`, `a${500 + ((7 * count) % 500)}`];
    return old!.with([
      [from, old!.get(from)! - 1],
      [to, old!.get(to)! + 1],
      [runtime, count],
    ]);
  });
  return next.get(runtime)!;
}

const commands: Record<string, () => unknown> = {
  async share() {
    const value = { runtime, rows: new Float64Array(50_000).fill(1.5), seen: new Map([[1n, new Date(7)]]) };
    store.put(value, { name: runtime, pin: true });
    cache.namespace("pages").set(runtime, `from ${runtime}`, { tags: [`${runtime}é`] });
  },
  async read() {
    const other = runtime === "bun" ? "node" : "bun";
    const value = await store.get<{ runtime: string; rows: Float64Array; seen: Map<bigint, Date> }>(other);
    const page = cache.namespace("pages").get(other);
    cache.deleteByTag(`${other}é`);
    return [value.runtime, value.rows.reduce((sum, row) => sum + row), value.seen.get(1n)!.getTime(), page];
  },
  hasPage: () => cache.namespace("pages").has(runtime),
  /** Takes everything that the other process will wait for. */
  async hold() {
    const { promise: isComputing, resolve } = Promise.withResolvers<void>();
    void cache.getOrSet("slow", () => new Promise(() => resolve()));
    await jobs.send("job");
    const leases = jobs.leased();
    held.push(leases, await leases.next(), await Lock.acquire(store, "lock"), await isComputing);
  },
  wait() {
    const job = jobs.leased().next();
    pending = Promise.all([
      job.then(({ value }) => [value!.value, value!.attempts]),
      Lock.acquire(store, "lock").then(lock => lock.held),
      cache.getOrSet("slow", () => `by ${runtime}`),
    ]);
  },
  result: () => pending,
  /** Writes until the process is killed. */
  churn() {
    void (async () => {
      for (;;) {
        const count = transfer();
        cache.set("count", String(count));
        await updates.send(count);
        await setImmediate();
      }
    })();
  },
  /** Updates the map too, and checks a version after each of the other process's first updates. */
  async follow() {
    const sums = new Set<number>();
    for await (const count of updates) {
      transfer();
      const accounts = store.peek<Accounts>("accounts")!;
      sums.add([...accounts].reduce((sum, [key, amount]) => sum + (key.startsWith("a") ? amount : 0), 0));
      if (count === 100) return [...sums];
    }
    return undefined;
  },
  transfer,
};

for await (const line of createInterface({ input: process.stdin }))
  console.log(JSON.stringify((await commands[line]!()) ?? null));
