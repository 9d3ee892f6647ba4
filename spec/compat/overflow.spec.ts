import { describe, expect, test } from "bun:test";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Store } from "../../src/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { Pool } from "../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { keptIn, snapshotPath } from "../snapshot/support.ts";
import { cleanUpAfterEach, directory, freshName, freshStore, sameStore } from "../store/fresh.ts";
import { Child } from "../store/process.ts";
import { filesIn, removeFoldersAfterEach, spillFolder, useTemporaryFolder } from "../store/spill-folder.ts";
import { resize } from "../tasks/burst-tasks.ts";
import { installForTests } from "./installed.ts";
import { env } from "./live.ts";
import { releaseOf } from "./releases.ts";

cleanUpAfterEach();
removeFoldersAfterEach();
useTemporaryFolder();

const MIB = 2 ** 20;
const release = releaseOf("0.6");

describe.skipIf(!release.runs)("0.6 and overflow files", () => {
  const installed = installForTests(release);

  /** Starts a process of 0.6. Returns a function that evaluates an expression there, in which `open()` is the store. */
  function startOld(name: string): (code: string) => Promise<string> {
    const program = `
      const { ObjectRef, Store } = await import(${JSON.stringify(join(installed.path, "src/index.ts"))});
      let store;
      const open = () => (store ??= Store.open(${JSON.stringify(name)}, { directory: ${JSON.stringify(directory)} }));
      for await (const line of console) try { console.log(String(eval(line))); } catch (error) { console.log(error.name); }`;
    const child = new Child([process.execPath, "-e", program], env);
    return code => child.ask(code);
  }

  test("0.6 reads them and spills nothing, and is kept out once the store spills", async () => {
    const name = freshName();
    await using pool = await Pool.open(name, { capacity: 8 * MIB, lifetime: "last-close", directory, workers: 1 });
    const early = startOld(name);
    await early("open().name");
    const refs = Array.from({ length: 12 }, (_, i) => resize.submit(Uint8Array.of(i), MIB));
    await pool.store.wait(refs);
    const { spilled } = pool.store.stats();
    const readLast = `open().getSync(ObjectRef.parse("${refs.at(-1)}")).at(-1)`;
    for (const old of [early, startOld(name)]) {
      expect(await old(readLast)).toBe("11");
      expect(await old(`open().put(new Uint8Array(${2 * MIB}))`)).toBe("StoreFullError");
      expect(await old("open().check(), open().stats().recoveredTotal")).toBe("0");
    }
    expect(pool.store.stats().spilled).toBe(spilled);

    const spilling = sameStore(pool.store, { spill: spillFolder() });
    const puts = refs.map((_, i) => spilling.put(new Uint8Array(MIB).fill(i)));
    expect(await startOld(name)("open().name")).toBe("VersionError");
    expect(await early(readLast)).toBe("11");
    // A process that was attached already cannot see the spill files, but must not declare their objects lost.
    for (const [i, ref] of puts.entries())
      expect([`${i}`, "SpillError", "StoreFullError"]).toContain(
        await early(`open().getSync(ObjectRef.parse("${ref}"))[0]`),
      );
    await early("Bun.gc(true), open().stats().used");
    for (const [i, ref] of [...refs, ...puts].entries()) expect(spilling.getSync(ref)[0]).toBe(i % 12);
    spilling.check();
  });
});

describe.skipIf(!releaseOf("0.7").runs)("0.7 and overflow", () => {
  const installed = installForTests(releaseOf("0.7"));

  /** Starts a pool of 0.7. Returns a function that evaluates an expression there. `large` returns an overflowed result. */
  function startOld(name: string): { ask(code: string): Promise<string>; kill(): Promise<unknown> } {
    const from = (path: string) => `await import(${JSON.stringify(join(installed.path, path))})`;
    writeFileSync(
      join(installed.path, "filled.ts"),
      `import { task } from "./src/tasks/index.ts";
      export const filled = task(import.meta, "filled", () => new Uint8Array(9 * 2 ** 20).fill(7));`,
    );
    const options = { capacity: 8 * MIB, lifetime: "explicit", directory, workers: 0 };
    const program = `
      const { Pool } = ${from("src/tasks/index.ts")};
      const { filled } = ${from("filled.ts")};
      const { load, save } = ${from("src/snapshot/index.ts")};
      const pool = await Pool.open(${JSON.stringify(name)}, ${JSON.stringify(options)});
      const { store } = pool;
      const large = async () => {
        globalThis.held = filled.submit();
        await store.wait([held]);
        return held;
      };
      for await (const line of console) console.log(String(await eval(line)));`;
    return new Child([process.execPath, "-e", program], { ...env, TMPDIR: process.env.TMPDIR, NODE_NO_WARNINGS: "1" });
  }

  test("a snapshot that 0.7 saved during an overflow loads, and is replaced without a copy", async () => {
    using path = snapshotPath();
    const [name, file] = [freshName(), JSON.stringify(path.file)];
    const old = startOld(name);
    await old.ask(`load(store, ${file}, { once: true })`);
    await old.ask('store.put("value", { name: "kept", pin: "name" }), large()');
    await old.ask(`store.free(store.put(new Uint8Array(30_000).fill(255))), save(store, ${file})`);
    await old.kill();
    Store.destroy(name, { directory });
    const saved = readFileSync(path.file);
    expect(saved.length).toBeGreaterThan(2 ** 16);

    const store = freshStore({ capacity: 8 * MIB }, name);
    await load(store, path.file, { once: true });
    for (let i = 0; i < 2; i++) await save(store, path.file);
    expect([store.getSync("kept"), store.stats().spillDirectories, keptIn(path.folder)]).toEqual(["value", 0, []]);
    expect(statSync(path.file).size).toBeLessThan(400);

    using boot = new TestFolder();
    writeFileSync(join(path.folder, "main.save"), saved);
    await using server = await ServeProcess.start(boot.path, ["--snapshot", path.folder]);
    await server.logged("snapshot loaded");
    using served = Store.open("main", { directory: boot.path, mustExist: true });
    server.child.kill("SIGTERM");
    expect([await server.child.exited, served.getSync("kept"), keptIn(path.folder)]).toEqual([0, "value", []]);
  }, 60_000);

  test("the directory keeps its path while 0.7 is attached, and a later process of 0.7 follows it", async () => {
    const [name, first, second] = [freshName(), process.env.TMPDIR!, spillFolder()];
    const early = startOld(name);
    await early.ask("large().then(ref => store.free(ref))");
    process.env.TMPDIR = second;
    await using pool = await Pool.open(name, { directory, workers: 0 });
    const overflow = async (i: number) => {
      const ref = resize.with({ pool }).submit(Uint8Array.of(i), 9 * MIB);
      await pool.store.wait([ref]);
      return ref;
    };
    const beside = await overflow(1);
    expect([await early.ask(`store.getSync(store.parse("${beside}")).at(-1)`), readdirSync(second)]).toEqual(["1", []]);
    await early.kill();
    pool.store.free(beside);

    using moved = await overflow(2);
    const late = startOld(name);
    expect(await late.ask(`store.getSync(store.parse("${moved}")).at(-1)`)).toBe("2");
    expect(pool.store.getSync(pool.store.parse<Uint8Array>(await late.ask("large()"))).at(-1)).toBe(7);
    expect([readdirSync(first), filesIn(second).length]).toEqual([[], 2]);
  }, 60_000);
});
