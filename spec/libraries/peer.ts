/** An application on Bun or Node.js, which writes and reads the values of rows when the spec asks it to. */
import { EncodeError, ObjectRef } from "plasmid-store";
import { Cache } from "plasmid-store/cache";
import { Channel } from "plasmid-store/channel";
import { SharedMap } from "plasmid-store/collections";
import { Pool } from "plasmid-store/tasks";
import type { Untyped } from "./row.ts";
import { ROWS } from "./rows/index.ts";
import { configure, inWorker, use } from "./tasks.ts";

const pool = await Pool.open("main", { workers: 1, capacity: "32MiB" });
const { store } = pool;
const cache = Cache.open("values", { capacity: "16MiB" });
const sharedCache = Cache.open("shared-values", { capacity: "16MiB", decoded: "shared" });
const channel = Channel.open<unknown>(store, "values", { capacity: 4 });

/** Holds the refs that the other peer reads. */
let sent: ObjectRef<unknown>[] = [];

async function createWithRemedy(name: string, advice: string): Promise<unknown> {
  const { create, refused } = ROWS[name]!;
  const convert = refused?.convert;
  return convert ? convert(await create(), advice) : create();
}

const commands = {
  async configure(name: string, withRemedy: boolean): Promise<void> {
    await configure(name, withRemedy);
    await pool.run(inWorker.configure, name, withRemedy);
  },

  /** Writes `{ payload: value }` by each of the five routes. Returns the messages of the EncodeErrors. */
  async refusals(name: string): Promise<string[]> {
    const value = { payload: await ROWS[name]!.create() };
    const messages: string[] = [];
    for (const write of [
      () => store.put(value),
      () => cache.set(name, value),
      () => channel.send(value).then(() => channel.purge()),
      () => store.put(SharedMap.from([["key", value]])),
      () => pool.run(inWorker.ignore, value),
    ]) {
      try {
        await write();
      } catch (error) {
        if (!(error instanceof EncodeError)) throw error;
        messages.push(error.message);
      }
    }
    return messages;
  },

  /** Writes the value by each route. Returns the ids of the objects, and the result of using the original. */
  async write(name: string, advice: string): Promise<{ ids: string[]; expected: string }> {
    const value = await createWithRemedy(name, advice);
    sent = [
      store.put(value, { name: "latest", replace: true }),
      store.put(SharedMap.from([["key", value]])),
      inWorker.echo.submit(value),
    ];
    await pool.get(sent[2]!);
    cache.set(name, value);
    sharedCache.delete(name);
    await sharedCache.getOrSet(name, () => value);
    channel.purge();
    await channel.send(value);
    return { ids: sent.map(String), expected: await use(name, value) };
  },

  /** Uses each copy that the other peer wrote. Returns the results or errors by route. */
  async read(name: string, ids: string[]): Promise<Record<string, string>> {
    const [value, map, result] = ids.map(id => ObjectRef.parse<Untyped>(id));
    const routes = {
      store: async () => use(name, await store.get(value!)),
      SharedMap: async () => use(name, (await store.get(map!)).get("key")),
      // A pool's workers have its runtime, so an argument crosses runtimes as a ref.
      "task argument": () => pool.run(inWorker.use, name, value),
      "task result": async () => use(name, await store.get(result!)),
      async channel() {
        for await (const message of channel) return use(name, message);
        return "no message";
      },
      current: async () => use(name, store.current("latest").value, true),
      cache: async () => use(name, cache.get(name)),
      ...(!ROWS[name]!.writesWhenUsed && { "shared cache": async () => use(name, sharedCache.get(name), true) }),
    };
    const results: Record<string, string> = {};
    for (const [route, read] of Object.entries(routes)) results[route] = await read().catch(String);
    return results;
  },

  /** Throws if the library no longer works in this process, as when a shared cache has frozen its globals. */
  async checkLibrary(name: string, advice: string): Promise<void> {
    await use(name, await createWithRemedy(name, advice));
  },
};

export type Commands = typeof commands;

process.on("message", ([command, name, argument]: [keyof Commands, string, never]) =>
  commands[command](name, argument).then(
    value => process.send!({ value }),
    error => process.send!({ error: `${command}: ${error}\n${error.stack}` }),
  ),
);
process.on("disconnect", () => pool.close().then(() => process.exit()));
process.send!({});
