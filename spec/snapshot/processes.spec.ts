import { expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { CapacityError, FreedError, type ObjectRef, type OpenOptions, Store } from "../../src/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { DEFAULTS } from "../../src/store/options.ts";
import { Counter } from "../../src/sync/index.ts";
import { output, run } from "../cli/plasmid.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { Child } from "../store/process.ts";
import { fill, namesIn, putLayered, rebooted, snapshotPath } from "./support.ts";

cleanUpAfterEach();

/** Calls `save` or `load` in another process, and prints the outcome. At `pauseAt` bytes, it blocks until it gets a line. */
function start(
  call: "save" | "load",
  { name }: Store,
  file: string,
  pauseAt = Infinity,
  launcher: string[] = [],
): Child {
  const source = (path: string) => JSON.stringify(join(import.meta.dir, "../../src", path));
  const code = `
    const { Store } = await import(${source("index.ts")});
    const snapshot = await import(${source("snapshot/index.ts")});
    const { readSync, writeSync } = require("node:fs");
    const store = Store.open(${JSON.stringify(name)}, { directory: ${JSON.stringify(directory)} });
    let hasPaused = false;
    const onProgress = ({ bytes }) => {
      if (hasPaused || bytes < ${pauseAt}) return;
      hasPaused = true;
      writeSync(1, "paused\\n");
      readSync(0, new Uint8Array(1));
    };
    const options = { onProgress, ...(${call === "load"} && { once: true }) };
    console.log(await snapshot.${call}(store, ${JSON.stringify(file)}, options).then(() => "done", error => error.message));
  `;
  return new Child([...launcher, process.execPath, "-e", code]);
}

/** A store for which nobody has chosen anything, on a machine with this default capacity. */
const withDefault = (capacity: number) => freshStore({ capacity: undefined, [DEFAULTS]: { capacity } } as OpenOptions);

test("if the loader is killed during a large object, a waiting process takes over", async () => {
  using path = snapshotPath();
  let store = fill(freshStore(), 10);
  store.put(new Uint8Array(12_000_000).fill(1), { name: "large", pin: true });
  new Counter(store, "served").add(5n);
  await save(store, path.file);
  store = rebooted(store);
  const loader = start("load", store, path.file, 1000);
  expect(await loader.line()).toBe("paused");
  const waiting = load(store, path.file, { once: true });
  await loader.kill();
  await waiting;
  expect([namesIn(store).length, new Counter(store, "served").value]).toEqual([11, 5n]);
  expect(store.peek<Uint8Array>("large")!.at(-1)).toBe(1);
  store.check();
}, 60_000);

test("killed saves leave the previous file, and their partial files don't pile up", async () => {
  using path = snapshotPath();
  const store = fill(freshStore());
  await save(store, path.file);
  const whole = readFileSync(path.file);
  for (let i = 0; i < 2; i++) {
    const saver = start("save", store, path.file, 0);
    expect(await saver.line()).toBe("paused");
    await saver.kill();
    expect([readFileSync(path.file).equals(whole), readdirSync(path.folder).length]).toEqual([true, 2]);
  }
  await save(store, path.file);
  expect(readdirSync(path.folder)).toEqual(["shop.save"]);
}, 60_000);

test("a paused save neither delays a later one nor replaces its file", async () => {
  using path = snapshotPath();
  const [store, target] = [fill(freshStore()), freshStore()];
  const slow = start("save", store, path.file, 50_000);
  expect(await slow.line()).toBe("paused");
  for (const name of namesIn(store)) store.free(name);
  await save(store, path.file);
  slow.send("");
  expect([await slow.line(), readdirSync(path.folder)]).toEqual(["done", ["shop.save"]]);
  expect((await load(target, path.file)).objects).toBe(0);
}, 60_000);

test("a save that runs out of disk space leaves the previous file", async () => {
  using path = snapshotPath();
  const store = freshStore();
  await save(store, path.file);
  const whole = readFileSync(path.file);
  store.put(new Uint8Array(4_000_000), { name: "large", pin: true });
  const limited = ["sh", "-c", 'trap "" XFSZ; ulimit -f 2000; exec "$@"', "sh"];
  expect(await start("save", store, path.file, Infinity, limited).line()).toContain("cannot be written: EFBIG");
  expect([readFileSync(path.file).equals(whole), readdirSync(path.folder)]).toEqual([true, ["shop.save"]]);
}, 60_000);

test.each(["12MiB", "64MiB"])(
  "a load grows a store that was opened with default settings, and the store can still adopt a capacity of %s",
  async capacity => {
    using path = snapshotPath();
    const from = freshStore({ capacity: "32MiB" });
    from.put(new Uint8Array(8_000_000), { name: "large", pin: true });
    await save(fill(from, 5000), path.file);
    const to = withDefault(1 << 20);
    expect((await load(to, path.file, { once: true })).objects).toBe(5001);
    expect(to.stats().capacity).toBe(32 << 20);
    expect(freshStore({ capacity }, to.name).stats().capacity).toBe(Number.parseInt(capacity, 10) << 20);
    expect(() => freshStore({ capacity: "48MiB" }, to.name)).toThrow(CapacityError);
    to.check();
  },
);

test("an explicit capacity is kept, but the object limit comes from the file", async () => {
  using path = snapshotPath();
  await save(fill(freshStore({ capacity: "2MiB", maxObjects: 10_000 }), 5000), path.file);
  const to = freshStore({ capacity: "1MiB" });
  await load(to, path.file);
  expect(to.stats()).toMatchObject({ capacity: 1 << 20, maxObjects: 10_000 });
  expect(namesIn(to)).toHaveLength(5000);
});

test("a loader without options spills as the saved store did, and the writer can still pass its options", async () => {
  using path = snapshotPath();
  const spill = { directories: join(path.folder, "spill"), limit: "1GiB" };
  const from = freshStore({ capacity: "4MiB", spill });
  for (let i = 0; i < 12; i++) from.put(new Uint8Array(1_000_000).fill(i), { name: `n${i}`, pin: true });
  await save(from, path.file);
  const to = withDefault(4 << 20);
  expect((await load(to, path.file, { once: true })).objects).toBe(12);
  expect(freshStore({ capacity: "4MiB", spill }, to.name).peek<Uint8Array>("n0")).toHaveLength(1_000_000);
});

test("plasmid load --once works on the first boot, after a reboot and on a restart", async () => {
  using path = snapshotPath();
  const store = fill(freshStore(), 2);
  const { name } = store;
  expect(await output(["load", path.file, "--once"])).toBe(`${path.file}: nothing to load\n`);
  await save(store, path.file);
  store.close();
  Store.destroy(name, { directory });
  expect(await output(["load", path.file, "--once"])).toBe(`${name}: 2 objects loaded\n`);
  // The saved capacity yields to the one that the service states.
  const next = freshStore({ capacity: "32MiB" }, name);
  next.free("n0");
  expect(JSON.parse(await output(["load", path.file, name, "--once", "--json"]))).toEqual({
    name,
    objects: 0,
    loaded: false,
  });
  expect(await run(["load", path.file])).toMatchObject({ code: 1, err: expect.stringContaining('"n1"') });
  expect(namesIn(next)).toEqual(["n1"]);
}, 60_000);

test("plasmid serve --snapshot saves regularly and at SIGTERM, loads at start, and refuses a damaged file", async () => {
  using path = snapshotPath();
  const snapshots = join(path.folder, "snapshots");
  const file = join(snapshots, "main.save");
  const args = ["--capacity", "16MiB", "--snapshot", snapshots];
  {
    using boot = new TestFolder();
    await using server = await ServeProcess.start(boot.path, [...args, "--snapshot-every", "50ms"]);
    await server.logged("snapshot saved");
    expect(existsSync(file)).toBe(true);
  }
  for (const boots of [0n, 1n]) {
    using boot = new TestFolder();
    await using server = await ServeProcess.start(boot.path, args);
    using store = Store.open("main", { directory: boot.path, mustExist: true });
    expect(new Counter(store, "boots").add()).toBe(boots + 1n);
    server.child.kill("SIGTERM");
    expect(await server.child.exited).toBe(0);
  }
  const damaged = readFileSync(file).subarray(0, -1);
  writeFileSync(file, damaged);
  using boot = new TestFolder();
  await using server = await ServeProcess.start(boot.path, args);
  expect([await server.child.exited, server.log]).toEqual([1, expect.stringContaining(`${file} was not loaded`)]);
  expect([readFileSync(file).equals(damaged), readdirSync(snapshots)]).toEqual([true, ["main.save"]]);
}, 60_000);

test("plasmid save exits with 1 if a name is missing, and the server logs an error", async () => {
  using path = snapshotPath();
  const lacking = expect.stringContaining('lacks "users"');
  const store = freshStore();
  store.free(putLayered(store, "users"));
  for (const file of [path.file, "-"])
    expect(await run(["save", store.name, file])).toMatchObject({ code: 1, err: lacking });

  using boot = new TestFolder();
  await using server = await ServeProcess.start(boot.path, ["--capacity", "16MiB", "--snapshot", path.folder]);
  using served = Store.open("main", { directory: boot.path, mustExist: true });
  served.free(putLayered(served, "users"));
  server.child.kill("SIGTERM");
  await server.logged(" error ");
  expect([await server.child.exited, server.log]).toEqual([1, expect.stringMatching(/ error .*lacks/)]);
  expect(server.log).not.toContain("snapshot saved");
}, 60_000);

test("plasmid cp keeps a dead ref, and refuses a pending one", async () => {
  const [from, to] = [freshStore(), freshStore()];
  const photo = from.put("photo");
  putLayered(from, "users", photo);
  from.free(photo);
  from.put([from.put([from.internals.pending.promise()])], { name: "pending", pin: false });
  expect((await run(["cp", "users", "pending", "--store", from.name, "--to", to.name])).code).toBe(1);
  expect(namesIn(to)).toEqual(["users"]);
  expect(() => to.getSync(to.getSync<Map<number, ObjectRef>>("users").get(1)!)).toThrow(FreedError);
}, 60_000);
