// The package is rolled back while an application runs, so the next worker of its pool has an earlier release.
import { expect, test } from "bun:test";
import { cpSync, mkdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { cleanUpAfterEach, directory } from "../store/fresh.ts";
import { Child } from "../store/process.ts";
import { temporaryFolder } from "../support/program.ts";
import { installForTests } from "./installed.ts";
import { env } from "./live.ts";
import { LATER_RELEASES } from "./releases.ts";

cleanUpAfterEach();

const release = LATER_RELEASES.find(({ name }) => name === "0.7")!;
const installed = release.runs ? installForTests(release) : undefined;

const APP = `
  import { actor, Pool, task } from "plasmid-store/tasks";
  const textOf = ([ref]) => { using own = ref; return String(ref); };
  const inTask = task(import.meta, "textOf", textOf);
  const Reader = actor(import.meta, "Reader", class { textOf(refs) { return textOf(refs); } });
  if (import.meta.main) {
    const [directory, way] = process.argv.slice(2);
    const options = { directory, workers: 1, maxTasksPerWorker: 1, capacity: "256MiB", lifetime: "last-close" };
    await using pool = await Pool.open("rollback", options);
    const { store } = pool, frame = new Uint8Array(1 << 20).fill(7);
    await pool.run(inTask, [store.put(1)]);
    console.log(0);
    for await (const _ of console) break;
    await pool.run(inTask, [store.put(1)]);
    const ref = store.put(frame);
    let text;
    if (way === "task") text = await pool.run(inTask, [ref]);
    else {
      await using reader = await Reader.create();
      text = await reader.textOf([ref]);
    }
    ref[Symbol.dispose]();
    while (store.contains(ref) && store.holders(ref).length > 0) await Bun.sleep(Bun.gc(true) && 10);
    for (let i = 0; i < 150; i++) {
      store.put(frame)[Symbol.dispose]();
      await Bun.sleep(0);
    }
    console.log(JSON.stringify(await store.get(store.parse(text)).then(bytes => bytes[0], error => error.name)));
  }`;

test.skipIf(!release.runs).each(["task", "actor"])("an object stays if its id became text in an old %s", async way => {
  using app = temporaryFolder("rollback");
  const copy = join(app.path, "node_modules", "plasmid-store");
  mkdirSync(copy, { recursive: true });
  // A link would be resolved when the application starts.
  for (const name of ["src", "package.json"]) cpSync(join(root, name), join(copy, name), { recursive: true });
  for (const name of ["build", "node_modules"]) symlinkSync(join(root, name), join(copy, name));
  writeFileSync(join(app.path, "app.js"), APP);
  const child = new Child([process.execPath, join(app.path, "app.js"), directory, way], env);
  await child.json();
  renameSync(copy, join(app.path, "replaced"));
  symlinkSync(installed!.path, copy);
  child.send("");
  expect(await child.json<unknown>()).toBe(7);
  expect(await child.exited).toBe(0);
});
