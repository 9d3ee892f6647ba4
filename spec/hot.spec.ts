/** What a reload by `bun --hot` does to the loops and locks of the old code. */
import { expect, test } from "bun:test";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { builtLibrary } from "../scripts/paths.ts";
import { Channel } from "../src/channel/index.ts";
import { Store } from "../src/index.ts";
import { Lock, listLocks } from "../src/sync/index.ts";
import { saveAtomically, Transcript } from "./support/hot-program.ts";
import { installPackage } from "./support/package.ts";
import { until } from "./support/until.ts";
import { AppFolder } from "./tasks/app-folder.ts";

const HEAD = `
  import { Store } from "plasmid-store";
  import { Channel } from "plasmid-store/channel";
  import { Lock, Semaphore } from "plasmid-store/sync";
  const store = Store.open("hot");
  const open = name => Channel.open(store, name);
  const log = (...words) => console.log(...words, "v" + version);`;

/** Runs a program under `bun --hot`, on a store that the test also has open. */
async function start({ graceMs = 3_600_000, form = "sources" } = {}) {
  const stack = new AsyncDisposableStack();
  const app = stack.use(new AppFolder({}));
  if (form === "installed") {
    const installed = join(app.path, "node_modules", "plasmid-store");
    rmSync(installed);
    await installPackage(installed);
  }
  const store = stack.use(Store.open("hot", { directory: app.stores.path, capacity: "16MiB" }));
  const env = {
    PLASMID_TEST_TIMEOUTS: JSON.stringify({ reloadGraceMs: graceMs }),
    PLASMID_LIBRARY: builtLibrary("release"),
    PLASMID_CODE_CACHE: "",
  };
  let version = 0;
  const hot = {
    store,
    output: undefined as unknown as Transcript,
    open: (name: string) => stack.use(Channel.open<unknown>(store, name)),
    write: (text: string) => saveAtomically(join(app.path, "main.js"), text),
    /** Saves the next version, and waits until it has run. */
    async save(body: string) {
      const text = `${HEAD} const version = ${++version}; ${body}; setTimeout(log, 0, "loaded " + version);`;
      hot.write(form === "bundled" ? await bundle(app, text) : text);
      const command = [process.execPath, "--hot", "--no-clear-screen", "main.js"];
      hot.output ??= new Transcript(stack.use(app.spawn(command, env)));
      await hot.output.has(`loaded ${version}`);
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
  return hot;
}

async function bundle(app: AppFolder, text: string): Promise<string> {
  await Bun.write(join(app.path, "source.ts"), text);
  const child = app.spawn([process.execPath, "build", "source.ts", "--target=bun", "--outdir=."]);
  expect(await child.exited).toBe(0);
  return await Bun.file(join(app.path, "source.js")).text();
}

const LOOPS = `
  const loop = async (name, values, use = () => {}) => {
    for await (const value of values) use(value), log("got", name);
    log("ended", name);
  };
  open("each").each(() => log("got", "each"), { concurrency: 4 }).then(() => log("ended", "each"));
  loop("plain", open("plain"));
  loop("leased", open("leased").leased(), job => job.done());
  loop("follow", store.follow("setting"));
  loop("subscribe", store.subscribe({ kinds: ["free"] }))`;

async function checkLoops(form: string): Promise<void> {
  await using hot = await start({ form });
  for (let i = 0; i < 4; i++) await hot.save(LOOPS);
  const channels = ["each", "plain", "leased"].map(hot.open);
  await until(() => channels.every(channel => channel.receivers === 1));
  for (const channel of channels) await channel.sendMany([1, 2, 3, 4]);
  hot.store.put(1, { name: "setting", pin: "name" });
  hot.store.free(hot.store.put(1));
  for (const name of ["each", "plain", "leased"]) await hot.output.has(`got ${name}`, 4);
  for (const name of ["follow", "subscribe"]) await hot.output.has(`got ${name}`);
  expect(hot.output.lines("got").filter(line => !line.endsWith("v4"))).toEqual([]);
  for (const name of ["each", "plain", "leased", "follow", "subscribe"]) await hot.output.has(`ended ${name}`, 3);
}

test("after three saves, only the newest code gets messages, versions and events", () => checkLoops("sources"), 60_000);
test.each(["bundled", "installed"])("only the newest code runs if the package is %s", checkLoops, 120_000);

test("a loop stops even if the new code throws or no longer imports the package", async () => {
  await using hot = await start();
  const jobs = hot.open("jobs");
  for (const [name, text] of Object.entries({ bare: "export {};", throws: `${HEAD} throw new Error();` })) {
    await hot.save('open("jobs").each(() => {})');
    await until(() => jobs.receivers === 1 && jobs.length === 0);
    hot.write(`console.log("${name}"); ${text}`);
    await hot.output.has(name);
    await jobs.send(1);
    await until(() => jobs.receivers === 0);
    expect(jobs.length).toBe(1);
  }
}, 60_000);

test("a running job finishes with its locks, and the new code then gets the top-level lock", async () => {
  await using hot = await start({ graceMs: 0 });
  const body = `
    Lock.acquire(store, "leader").then(() => log("leader"));
    open("jobs").each(async () => {
      const lock = await Lock.acquire(store, "row");
      log("started");
      await store.get("go");
      log("finished", lock.held);
      lock.release();
    }, { concurrency: 2 })`;
  await hot.save(body);
  const jobs = hot.open("jobs");
  await jobs.send(1);
  await hot.output.has("started");
  await hot.save(body);
  await jobs.send(2);
  await until(() => listLocks(hot.store).some(({ name, waiters }) => name === "row" && waiters.length > 0));
  await Bun.sleep(120);
  expect(hot.output.lines("leader v2")).toEqual([]);
  hot.store.put(1, { name: "go", pin: "name" });
  await hot.output.has("leader v2");
  await hot.output.has("finished", 2);
  expect(hot.output.lines("finished")).toEqual(["finished true v1", "finished true v2"]);
  await until(() => jobs.length === 0);
}, 60_000);

test("top-level permits pass to the new code, and old waiters get none", async () => {
  await using hot = await start();
  const busy = await Lock.acquire(hot.store, "busy");
  const body = `
    globalThis.lock = await Lock.acquire(store, "awaited");
    await new Semaphore(store, "permits", { permits: 2 }).acquire({ permits: 2 });
    log("tried", Lock.tryAcquire(store, "tried")?.held);
    Lock.acquire(store, "busy").then(() => log("busy"))`;
  for (let i = 0; i < 3; i++) await hot.save(body);
  busy.release();
  await hot.output.has("busy v3");
  expect([hot.output.lines("busy"), hot.output.lines("tried undefined")]).toEqual([["busy v3"], []]);
  // Nothing else wakes the process after this timer.
  await hot.save("setTimeout(() => setImmediate(() => delete globalThis.lock), 100)");
  await until(() => listLocks(hot.store).every(({ owners }) => owners.length === 0));
}, 60_000);

test("a lock in a using block stays until newer code needs it and the grace period is over", async () => {
  await using hot = await start({ graceMs: 0 });
  const body = `(async () => {
    using lock = await Lock.acquire(store, "held");
    log("holds");
    await store.get("never");
  })()`;
  await hot.save(body);
  await hot.save("");
  await Bun.sleep(120);
  expect(Lock.tryAcquire(hot.store, "held")).toBeUndefined();
  await hot.save(body);
  await hot.output.has("holds v3");
  await until(() => hot.output.text.includes('still held the lock "held"'));
}, 60_000);

test("loops and locks in global variables survive a reload, and a retained channel delivers to the new code", async () => {
  await using hot = await start();
  const body = `
    globalThis.kept ??= open("kept").each(() => log("got kept"));
    globalThis.app ??= { lock: await Lock.acquire(store, "kept"), jobs: open("jobs") };
    globalThis.replaced = app.jobs.each(() => log("got replaced"));
    log("held", app.lock.held)`;
  for (let i = 0; i < 3; i++) await hot.save(body);
  await hot.open("kept").send(1);
  await hot.open("jobs").sendMany([1, 2, 3]);
  await hot.output.has("got", 4);
  expect(new Set(hot.output.lines("got"))).toEqual(new Set(["got kept v1", "got replaced v3"]));
  expect(hot.output.lines("held false")).toEqual([]);
}, 60_000);

test("old code that restarts its loop, or starts it late, gets no jobs", async () => {
  await using hot = await start();
  const body = `(async () => {
    if (version === 2) await store.get("go");
    for (const jobs = open("jobs"); ; ) await (log("starts"), jobs.each(() => log("got")));
  })()`;
  for (let i = 0; i < 3; i++) await hot.save(body);
  hot.store.put(1, { name: "go", pin: "name" });
  await hot.output.has("starts v2");
  const jobs = hot.open("jobs");
  await until(() => jobs.receivers === 1);
  await jobs.sendMany([1, 2, 3, 4]);
  await hot.output.has("got", 4);
  expect(new Set(hot.output.lines("got"))).toEqual(new Set(["got v3"]));
}, 60_000);
