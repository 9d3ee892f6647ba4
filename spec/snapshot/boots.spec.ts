/** A model of a service over several reboots, with other processes that write, load, save and die as it starts. */
import { expect, test } from "bun:test";
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Store } from "../../src/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { output, run } from "../cli/plasmid.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { scaled } from "../support/long.ts";
import { randomFrom, SEED } from "../support/random.ts";
import { fill, keptIn, rebooted, snapshotPath, warnings } from "./support.ts";

cleanUpAfterEach();

const NAMES = ["a", "b", "c", "d"];

function inProcess({ name }: Store, file: string, code: string, setUp = ""): string | null {
  const source = (path: string) => JSON.stringify(join(import.meta.dir, "../../src", path));
  const prelude = `
    const { Store } = await import(${source("index.ts")});
    const { load, save } = await import(${source("snapshot/index.ts")});
    const [name, directory, file] = ${JSON.stringify([name, directory, file])};
    const store = Store.open(name, { directory });
    const dieAt = share => ({ bytes, totalBytes }) => bytes >= share * totalBytes && process.kill(process.pid, 9);`;
  const { status, signal, stderr } = spawnSync(process.execPath, ["-e", setUp + prelude + code], { encoding: "utf8" });
  if (status !== 0 && signal !== "SIGKILL") throw new Error(stderr);
  return signal;
}

test.each([true, false])(
  "every record stays in some file, whatever others do around a load with once: %p",
  async once => {
    using path = snapshotPath();
    using _ = warnings();
    const random = randomFrom(SEED);
    const records: string[] = [];
    let store = fill(freshStore());
    const other = (code: string) => inProcess(store, path.file, code);
    const write = () => other(`store.update("${NAMES[random(4)]}", (all = []) => [...all, 0], { pin: "name" })`);
    for (let boot = 0; boot < scaled(3, 40); boot++) {
      for (const name of NAMES) {
        records.push(`record ${name} ${boot}`.padEnd(random(2) ? 100 : 70_000));
        store.update<string[]>(name, (all = []) => [...all, records.at(-1)!], { pin: "name" });
      }
      if (random(3) === 0) other(`await save(store, file, { onProgress: dieAt(${random(3) / 2}) })`);
      if (random(2)) other("await save(store, file)");
      else await save(store, path.file);
      const files = [readFileSync(path.file), ...keptIn(path.folder)];
      const labels = records.map(record => record.slice(0, 20));
      expect(labels.filter(label => !files.some(file => file.includes(label)))).toEqual([]);
      expect(files.length).toBeLessThanOrEqual(1 + boot);

      store = rebooted(store);
      if (boot === 0 || random(2)) write();
      if (random(2)) other(`await load(store, file, { once: ${once}, onProgress: dieAt(${random(5) / 4}) })`);
      let writeAt = random(4);
      await load(store, path.file, { once, onProgress: () => void (writeAt-- === 0 && write()) });
    }
  },
  300_000,
);

/** Code that runs `action` before each call that links, copies or renames a file. It must come before the imports. */
const beforeFileCalls = (action: string): string => `
  const fs = process.getBuiltinModule("node:fs");
  let calls = 0;
  for (const call of ["linkSync", "copyFileSync", "renameSync"]) {
    const original = fs[call];
    fs[call] = (...args) => {
      if (args[0].includes("plasmid-snapshot-")) { calls++; ${action} }
      return original(...args);
    };
  }
  process.getBuiltinModule("node:module").syncBuiltinESMExports();`;

const NO_LINKS = `if (call === "linkSync") throw new Error("EPERM");`;

test.each([true, false])(
  "a save that is killed at any step of keeping a file loses nothing (with hard links: %p)",
  async hasLinks => {
    using _ = warnings();
    let step = 1;
    for (; ; step++) {
      using path = snapshotPath();
      let store = fill(freshStore(), 1);
      await save(store, path.file);
      const saved = readFileSync(path.file);
      store = rebooted(store);
      const action = `if (calls === ${step}) process.kill(process.pid, 9); ${hasLinks ? "" : NO_LINKS}`;
      const signal = inProcess(store, path.file, "await save(store, file)", beforeFileCalls(action));
      // A file that is called kept must not share its contents with the snapshot.
      const [current, kept] = [readFileSync(path.file), keptIn(path.folder)];
      writeFileSync(path.file, "a backup");
      expect(keptIn(path.folder)).toEqual(kept);
      writeFileSync(path.file, current);
      await save(store, path.file);
      expect([...new Set(keptIn(path.folder).map(file => file.equals(saved)))]).toEqual([true]);
      expect(readdirSync(path.folder).filter(name => !name.endsWith(".kept"))).toEqual(["shop.save"]);
      if (signal === null) break;
    }
    expect(step).toBe(hasLinks ? 5 : 6);
  },
  120_000,
);

test("a backup that arrives while the previous file is being kept is kept too", async () => {
  using path = snapshotPath();
  const store = fill(freshStore(), 1);
  await save(store, path.file);
  const saved = readFileSync(path.file);
  await save(store, join(path.folder, "backup"));
  const backup = readFileSync(join(path.folder, "backup"));
  const action = `if (calls === 2) original(${JSON.stringify(join(path.folder, "backup"))}, ${JSON.stringify(path.file)});`;
  inProcess(rebooted(store), path.file, "await save(store, file)", beforeFileCalls(action));
  expect(keptIn(path.folder).sort(Buffer.compare)).toEqual([saved, backup].sort(Buffer.compare));
}, 60_000);

test("a save that was overtaken while it kept the file leaves nothing behind", async () => {
  using path = snapshotPath();
  const store = fill(freshStore(), 1);
  await save(store, path.file);
  const action = `if (calls === 2) fs.linkSync(args[0], args[1].replace(/keeping$/, "kept"));`;
  inProcess(rebooted(store), path.file, "await save(store, file)", beforeFileCalls(action));
  expect(readdirSync(path.folder).sort()).toEqual(["shop.save", expect.stringMatching(/\.kept$/)]);
}, 60_000);

test("a file that cannot be read is not replaced", async () => {
  using path = snapshotPath();
  const store = fill(freshStore(), 1);
  await save(store, path.file);
  const saved = readFileSync(path.file);
  // File permissions would not stop root.
  const refuse = `
    const fs = process.getBuiltinModule("node:fs");
    const { openSync } = fs;
    const denied = Object.assign(new Error("EACCES: permission denied"), { code: "EACCES", syscall: "open" });
    fs.openSync = (path, ...args) => { if (String(path).endsWith(".save")) throw denied; return openSync(path, ...args); };
    process.getBuiltinModule("node:module").syncBuiltinESMExports();`;
  expect(() => inProcess(rebooted(store), path.file, "await save(store, file)", refuse)).toThrow("cannot be read");
  expect([readFileSync(path.file), readdirSync(path.folder)]).toEqual([saved, ["shop.save"]]);
}, 60_000);

test("processes that save at once keep the file once", async () => {
  using path = snapshotPath();
  let store = fill(freshStore());
  await save(store, path.file);
  const saved = readFileSync(path.file);
  store = fill(rebooted(store));
  const results = await Promise.all([0, 1, 2].map(() => run(["save", store.name, path.file])));
  expect(results.map(({ code }) => code)).toEqual([0, 0, 0]);
  expect([keptIn(path.folder).map(file => file.equals(saved)), readdirSync(path.folder).length]).toEqual([[true], 2]);
}, 60_000);

test("plasmid serve keeps the file of each boot at which a name was written before its start", async () => {
  using path = snapshotPath();
  for (let i = 0; i < 4; i++) {
    using boot = new TestFolder();
    using early = Store.open("main", { directory: boot.path, capacity: "2MiB" });
    early.put(`record ${i}`, { name: "orders", pin: "name" });
    await using server = await ServeProcess.start(boot.path, ["--capacity", "2MiB", "--snapshot", path.folder]);
    if (i > 0) await server.logged("snapshot loaded");
    server.child.kill("SIGTERM");
    expect(await server.child.exited).toBe(0);
    if (i === 3) await server.logged("3 kept files take");
  }
  expect([0, 1, 2].filter(i => !keptIn(path.folder).some(file => file.includes(`record ${i}`)))).toEqual([]);
}, 120_000);

test("plasmid load names a conflict, and plasmid save keeps the file", async () => {
  using path = snapshotPath();
  let store = fill(freshStore(), 2);
  await save(store, path.file);
  const saved = readFileSync(path.file);
  store = rebooted(store);
  store.put("early", { name: "n1", pin: false });
  const { out, err } = await run(["load", path.file, "--once", "--json"]);
  expect([JSON.parse(String(out)).conflicts, err]).toEqual([["n1"], expect.stringContaining('"n1"')]);
  await run(["save", store.name, path.file]);
  expect(keptIn(path.folder)).toEqual([saved]);
}, 60_000);

test("plasmid serve starts from the snapshot of a store that was resized", async () => {
  using path = snapshotPath();
  using boot = new TestFolder();
  const store = freshStore({ capacity: "2MiB" }, "main");
  store.resize("8MiB");
  store.put(new Uint8Array(5e6), { name: "large", pin: "name" });
  await save(store, join(path.folder, "main.save"));
  await using server = await ServeProcess.start(boot.path, ["--capacity", "2MiB", "--snapshot", path.folder]);
  expect(await output(["ls", "--directory", boot.path, "--store", "main"])).toContain("large");
  await server.logged("had to grow");
}, 60_000);
