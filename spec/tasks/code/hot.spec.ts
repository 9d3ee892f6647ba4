import { expect, test } from "bun:test";
import { renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { saveAtomically, Transcript } from "../../support/hot-program.ts";
import { AppFolder } from "../app-folder.ts";

const tasksOf = (version: number) => `
  import { actor, Pool, task, taskContext } from "plasmid-store/tasks";
  export const version = ${version};
  export const leaf = task(import.meta, "leaf", (add = 0) => version + add);
  export const nested = task(import.meta, "nested", async () => [taskContext().task, await Pool.current.get(leaf.submit())]);
  export const lines = task(import.meta, "lines", function* () { yield version; });
  export const calls = task(import.meta, "calls", async (work, proxy) => [await Pool.current.get(work.submit()), await proxy.version()]);
  export const fails = task(import.meta, "fails", () => { throw new Error(); });
  export const Versioned = actor(import.meta, "Versioned", class { version() { return version; } });`;

const MAIN = `
  import { Pool, TaskError } from "plasmid-store/tasks";
  import { calls, fails, leaf, lines, nested, Versioned } from "./tasks.ts";
  const pool = (globalThis.pool ??= await Pool.open("hot", { workers: Number(process.argv[2]), capacity: "16MiB" }));
  async function observe() {
    globalThis.first ??= await Versioned.create();
    await using fresh = await Versioned.create();
    return {
      tasks: [await pool.get(leaf.submit(leaf.submit())), await pool.get(leaf.with({ pool }).submit())],
      mapped: await pool.map(leaf, [0, 10]),
      nested: await pool.get(nested.submit()),
      lines: await Array.fromAsync(lines.submit(), ref => pool.get(ref)),
      actors: [await globalThis.first.version(), await fresh.version()],
      passed: await pool.get(calls.submit(leaf, fresh)),
      checks: [
        Pool.current === pool,
        (await pool.get(fails.submit()).catch(error => error)) instanceof TaskError,
      ],
    };
  }
  console.log(JSON.stringify(await observe().catch(String)));`;

test.each([0, 2])(
  "a pool with %d workers that is kept across bun --hot runs the new code",
  async workers => {
    using app = new AppFolder({ "main.ts": MAIN, "tasks.ts": tasksOf(1) });
    await using child = app.spawn([process.execPath, "--hot", "--no-clear-screen", "main.ts", `${workers}`]);
    const lines = child.stdout.pipeThrough(new TextDecoderStream())[Symbol.asyncIterator]();
    for (const version of [1, 2, 3]) {
      if (version > 1) {
        writeFileSync(join(app.path, "next.ts"), tasksOf(version));
        renameSync(join(app.path, "next.ts"), join(app.path, "tasks.ts"));
      }
      expect(JSON.parse((await lines.next()).value ?? (await child.stderr.text()))).toEqual({
        tasks: [2 * version, version],
        mapped: [version, version + 10],
        nested: ["nested", version],
        lines: [version],
        actors: [1, version],
        passed: [version, version],
        checks: [true, true],
      });
    }
  },
  60_000,
);

const classesOf = (version: number) => `
  import { register, registerModule, registerSerializer } from "plasmid-store";
  import { task } from "plasmid-store/tasks";
  export const version = ${version};
  export class Order {}
  export class Exported {}
  export class Secret { #n = 1; }
  export class Reduced { [Symbol.for("plasmid.reduce")]() { return [Reduced, []]; } }
  export class Failure extends Error {}
  class Version${version} {}
  export const [Renamed, Late, Added] = [Version${version}, class {}, class {}];
  register("Order", Order);
  register("Reduced", Reduced);
  register("Failure", Failure);
  register("Renamed", Renamed);
  register("Added${version}", Added);
  registerModule("app", { Exported });
  registerSerializer(Secret, { serialize: () => 0, deserialize: () => new Secret() });
  export const registerLate = () => void register("Late", Late);
  await new Promise(resolve => setTimeout(() => resolve(registerLate())));
  export const echo = task(import.meta, "echo", value => value);`;

const KEEPER = `
  import * as arrow from "apache-arrow";
  import { Store } from "plasmid-store";
  import { useArrow } from "plasmid-store/arrow";
  import { Cache } from "plasmid-store/cache";
  import { Channel } from "plasmid-store/channel";
  import { SharedMap } from "plasmid-store/collections";
  import { Pool } from "plasmid-store/tasks";
  import { Tensor } from "plasmid-store/tensor";
  import { Added, echo, Exported, Failure, Late, Order, Reduced, registerLate, Renamed, Secret, version } from "./tasks.ts";
  useArrow(arrow);
  const pool = (globalThis.pool ??= await Pool.open("hot", { workers: Number(process.argv[2]), capacity: "16MiB" }));
  const cache = (globalThis.cache ??= Cache.open("cache", { capacity: "4MiB" }));
  const channel = (globalThis.channel ??= Channel.open(pool.store, "kept"));
  const map = (globalThis.map ??= SharedMap.from([["first", new Order()]]));
  const types = [Order, Exported, Secret, Reduced, Failure, Renamed, Late, Added];
  const create = () => types.map(type => new type());
  globalThis.first ??= { values: create().slice(0, -1), registerLate };
  const through = async (channel, value) => {
    await channel.send(value);
    for await (const received of channel) return received;
  };
  const routes = {
    task: value => pool.run(echo, value),
    submit: value => pool.get(echo.submit(value)),
    store: value => pool.store.peek(pool.store.put(value)),
    blobs: async value => pool.store.peek(await pool.store.putAsync([value, new Blob(["a"])]))[0],
    cache: value => (cache.set("key", value), cache.get("key")),
    channel: value => through(channel, value),
    newChannel: value => through(Channel.open(pool.store, "new" + version), value),
    newStore: value => Store.open("hot").peek(pool.store.put(value)),
    keptMap: value => map.with([["key", value]]).get("key"),
    storedMap: value => pool.store.peek(pool.store.put(SharedMap.from([["key", value]]))).get("key"),
  };
  async function observe() {
    const wrong = [];
    first.registerLate();
    for (const [name, route] of Object.entries(routes))
      for (const values of [create(), first.values])
        for (const [i, copy] of (await route(values)).entries()) if (copy.constructor !== types[i]) wrong.push(name + i);
    if (!(map.get("first") instanceof Order)) wrong.push("first entry");
    if (!(routes.store(new Tensor(Float32Array.of(1), [1])) instanceof Tensor)) wrong.push("tensor");
    if (!(routes.store(arrow.tableFromArrays({ a: Int32Array.of(1) })).constructor === arrow.Table)) wrong.push("table");
    return [wrong, version];
  }
  console.log(JSON.stringify(await observe().catch(String)));`;

test.each([0, 1])(
  "a kept pool with %d workers, and a kept store, cache and channel, use the reloaded classes",
  async workers => {
    using app = new AppFolder({ "main.ts": KEEPER, "tasks.ts": classesOf(1) });
    symlinkSync(join(root, "node_modules", "apache-arrow"), join(app.path, "node_modules", "apache-arrow"));
    await using child = app.spawn([process.execPath, "--hot", "--no-clear-screen", "main.ts", `${workers}`]);
    const output = new Transcript(child);
    for (const version of [1, 2, 3]) {
      if (version > 1) saveAtomically(join(app.path, "tasks.ts"), classesOf(version));
      await output.has("", version);
      expect(output.lines("").slice(version - 1)).toEqual([`[[],${version}]`]);
    }
  },
  60_000,
);

const closuresOf = (version: number) => `
  import { join } from "node:path";
  import { Store } from "plasmid-store";
  import { tableFromArrays } from "apache-arrow";
  const store = (globalThis.store ??= Store.open("code", { capacity: "4MiB", code: true }));
  const counter = () => {
    let count = ${version};
    return [() => ++count, () => [count, join("a", "b"), tableFromArrays({}).numRows]];
  };
  const [next, read] = store.peek(store.put(counter()));
  next();
  console.log(JSON.stringify(read()));`;

test("a kept store sends the closures of reloaded code with their variables", async () => {
  using app = new AppFolder({ "main.ts": closuresOf(1) });
  symlinkSync(join(root, "node_modules", "apache-arrow"), join(app.path, "node_modules", "apache-arrow"));
  const flags = ["--hot", "--no-clear-screen", "--preload", "plasmid-store/capture"];
  await using child = app.spawn([process.execPath, ...flags, "main.ts"], { PLASMID_TEST_CODE: "" });
  const output = new Transcript(child);
  for (const version of [1, 2, 3]) {
    if (version > 1) saveAtomically(join(app.path, "main.ts"), closuresOf(version));
    await output.has("", version);
    expect(output.lines("").slice(version - 1)).toEqual([`[${version + 1},"a/b",0]`]);
  }
}, 60_000);

const NAMED = `
  import { Pool } from "plasmid-store/tasks";
  import { Versioned } from "./tasks.ts";
  globalThis.pool ??= await Pool.open("hot", { workers: 0, capacity: "16MiB" });
  const warnings = [];
  process.emitWarning = text => warnings.push(text);
  const named = await Versioned.getOrCreate({ name: "named" });
  console.log(JSON.stringify([await named.version(), warnings.map(text => /"named".* outdated/.test(text))]));`;

test("a named actor that outlives a reload causes a warning only if its code has changed", async () => {
  using app = new AppFolder({ "main.ts": NAMED, "tasks.ts": tasksOf(1) });
  await using child = app.spawn([process.execPath, "--hot", "--no-clear-screen", "main.ts"]);
  const output = new Transcript(child);
  await output.has("", 1);
  saveAtomically(join(app.path, "main.ts"), `${NAMED} // edited`);
  await output.has("", 2);
  saveAtomically(join(app.path, "tasks.ts"), tasksOf(2));
  await output.has("", 3);
  expect(output.lines("")).toEqual(["[1,[]]", "[1,[]]", "[1,[true]]"]);
}, 60_000);
