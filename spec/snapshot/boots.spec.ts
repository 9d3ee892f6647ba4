/** A model of a service over several reboots, with other processes that write, load, save and die as it starts. */
import { expect, test } from "bun:test";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Store } from "../../src/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { output, run } from "../cli/plasmid.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { scaled } from "../support/long.ts";
import { randomFrom, SEED } from "../support/random.ts";
import { fill, keptIn, rebooted, snapshotPath, warnings } from "./support.ts";

cleanUpAfterEach();

const NAMES = ["a", "b", "c", "d"];

function inProcess({ name }: Store, file: string, code: string): void {
  const source = (path: string) => JSON.stringify(join(import.meta.dir, "../../src", path));
  const prelude = `
    const { Store } = await import(${source("index.ts")});
    const { load, save } = await import(${source("snapshot/index.ts")});
    const [name, directory, file] = ${JSON.stringify([name, directory, file])};
    const store = Store.open(name, { directory });
    const dieAt = share => ({ bytes, totalBytes }) => bytes >= share * totalBytes && process.kill(process.pid, 9);`;
  const { status, signal, stderr } = spawnSync(process.execPath, ["-e", prelude + code], { encoding: "utf8" });
  if (status !== 0 && signal !== "SIGKILL") throw new Error(stderr);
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

test("plasmid load names a conflict, and plasmid save keeps the file", async () => {
  using path = snapshotPath();
  let store = fill(freshStore(), 2);
  await save(store, path.file);
  const saved = readFileSync(path.file);
  store = rebooted(store);
  store.put("early", { name: "n1" });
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
