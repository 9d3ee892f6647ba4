// Unlike Bun, Node.js exits if nothing holds its event loop during a top-level await.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { join } from "node:path";
import { NODE_BUNDLE } from "../../scripts/node/bundle.ts";
import { installNode } from "../../scripts/node/install.ts";
import { Cache } from "../../src/cache/index.ts";
import { Channel } from "../../src/channel/index.ts";
import { Lock } from "../../src/sync/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { Child } from "../store/process.ts";
import { linkForNode } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";

cleanUpAfterEach();

const node = await installNode();
const project = temporaryFolder("waits");

beforeAll(() => linkForNode(project.path), 60_000);
afterAll(() => project[Symbol.dispose]());

async function start(name: string, before: string, code: string): Promise<Child> {
  const script = join(project.path, `${crypto.randomUUID()}.mjs`);
  await Bun.write(
    script,
    `${before}
    const { Store } = await import("plasmid-store");
    const { Cache } = await import("plasmid-store/cache");
    const { Channel } = await import("plasmid-store/channel");
    const { Lock } = await import("plasmid-store/sync");
    const [name, directory] = process.argv.slice(2);
    const store = Store.open(name, { directory });
    ${code}`,
  );
  return new Child([node, "--no-warnings", script, name, directory]);
}

test("every kind of wait keeps the process alive, and the process exits after the last one", async () => {
  const store = freshStore({ capacity: "4MiB" });
  using cache = Cache.open(`${store.name}/cache`, { directory, capacity: "4MiB", lifetime: "last-close" });
  using channel = Channel.open<number>(store, "channel", { capacity: 1 });
  const lock = await Lock.acquire(store, "lock");
  const large = store.put(new Uint8Array(3 << 20));
  const computed = Promise.withResolvers<number>();
  void cache.getOrSet("key", () => computed.promise);
  const publish = (name: string) => store.put(1, { name, pin: true });
  const waits: Record<string, () => unknown> = {
    'store.get("get")': () => publish("get"),
    'store.wait(["wait"])': () => publish("wait"),
    'store.current("current").ready': () => publish("current"),
    'store.follow("follow").next()': () => publish("follow"),
    'store.subscribe({ kinds: ["seal"] }).next()': () => publish("event"),
    "store.putAsync(new Uint8Array(3 << 20), { timeout: 30_000 })": () => store.free(large),
    'Lock.acquire(store, "lock")': () => lock.release(),
    'Cache.open(name + "/cache", { directory }).getOrSet("key", () => 2)': () => computed.resolve(1),
    "channel[Symbol.asyncIterator]().next()": () => channel.send(1),
    "channel.sendMany([2, 3])": () => channel.purge(),
    "channel.each(() => {})": () => channel.end(),
  };
  const steps = Object.keys(waits).map(wait => `{ const waiting = ${wait}; console.log("waits"); await waiting; }`);
  const child = await start(store.name, "", `const channel = Channel.open(store, "channel"); ${steps.join("\n")}`);
  for (const [wait, end] of Object.entries(waits)) {
    expect([wait, await child.line()]).toEqual([wait, "waits"]);
    await child.blocked();
    await end();
  }
  expect(await child.exited).toBe(0);
});

const MOCK = '(await import("node:test")).mock.timers.enable();';

test.each([
  ["before", MOCK, ""],
  ["after", "", MOCK],
])("waits time out under the timers of node:test, enabled %s the import", async (_, before, after) => {
  const store = freshStore();
  using _lock = await Lock.acquire(store, "lock");
  const code = `${after}
    const waits = [store.get("never", { timeout: 20 }), Lock.acquire(store, "lock", { timeout: 20 })];
    console.log(JSON.stringify(await Promise.all(waits.map(wait => wait.catch(error => error.code)))));`;
  const child = await start(store.name, before, code);
  expect(await child.json<string[]>()).toEqual(["ERR_PLASMID_TIMED_OUT", "ERR_PLASMID_TIMED_OUT"]);
});

test("a wait is woken while another context of the thread has the store open, as in Jest", async () => {
  const store = freshStore();
  const code = `
    const { readFileSync } = await import("node:fs");
    const { createRequire } = await import("node:module");
    const { dirname } = await import("node:path");
    const vm = await import("node:vm");
    const parsingContext = vm.createContext();
    const builtIns = vm.runInContext("globalThis", parsingContext);
    for (const key of Object.getOwnPropertyNames(globalThis)) if (!(key in builtIns)) parsingContext[key] = globalThis[key];
    const modules = new Map();
    function load(path) {
      if (modules.has(path)) return modules.get(path).exports;
      const module = { exports: {} };
      modules.set(path, module);
      const outer = createRequire(path);
      const require = name => (name.endsWith(".cjs") ? load(outer.resolve(name)) : outer(name));
      const names = ["module", "require", "__dirname", "__filename"];
      vm.compileFunction(readFileSync(path, "utf8"), names, { parsingContext })(module, require, dirname(path), path);
      return module.exports;
    }
    const copy = load(import.meta.dirname + "/node_modules/plasmid-store/${NODE_BUNDLE}")["src/index.ts"]();
    const waits = [store, copy.Store.open(name, { directory })].map(each => each.get("late").catch(error => error.code));
    console.log("waits");
    console.log(JSON.stringify(await Promise.all(waits)));`;
  const child = await start(store.name, "", code);
  expect(await child.line()).toBe("waits");
  await child.blocked();
  store.put(7, { name: "late", pin: true });
  expect(await child.json<unknown[]>()).toEqual([7, 7]);
});
