import { describe, expect, test } from "bun:test";
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { SpillError, Store } from "../../../src/index.ts";
import { load, save } from "../../../src/snapshot/index.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { keptIn, warnings } from "../../snapshot/support.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../../store/fresh.ts";
import { Child } from "../../store/process.ts";
import { filesIn, removeFoldersAfterEach, spillFolder, useTemporaryFolder } from "../../store/spill-folder.ts";
import { timeoutsEnv } from "../../support/timeouts.ts";
import { resize } from "../burst-tasks.ts";

cleanUpAfterEach();
removeFoldersAfterEach();
useTemporaryFolder();

const MIB = 2 ** 20;
const OPTIONS = { capacity: 2 * MIB, lifetime: "explicit", directory, workers: 1 } as const;
const READY = 'console.log("ready"); for await (const _ of console);';

/** Starts a script, in which `pool` is open, and `large(i)` submits a call whose result exceeds the store. */
function script(name: string, code: string, options = {}, wrapper: string[] = []): Child {
  const program = `
    const { Pool } = await import(${JSON.stringify(join(root, "src/tasks/index.ts"))});
    const { resize } = await import(${JSON.stringify(join(root, "spec/tasks/burst-tasks.ts"))});
    const pool = await Pool.open(${JSON.stringify(name)}, ${JSON.stringify({ ...OPTIONS, ...options })});
    const MIB = 2 ** 20;
    const large = i => resize.submit(Uint8Array.of(i), 3 * MIB);
    ${code}`;
  const env = { ...process.env, NODE_NO_WARNINGS: "1", ...timeoutsEnv({ overflowLimitMs: 3000 }) };
  return new Child([...wrapper, process.execPath, "-e", program], env);
}

const large = (pool: Pool, i: number) => resize.with({ pool }).submit(Uint8Array.of(i), 3 * MIB);

/** Each returns the directory that the next file must be in. */
const RESTARTS: Record<string, (old: string) => string> = {
  "another directory at the same path": old => {
    renameSync(old, join(spillFolder(), "hidden"));
    mkdirSync(old);
    return old;
  },
  "another TMPDIR, and the old one is gone": old => {
    rmSync(old, { recursive: true });
    return spillFolder();
  },
};

test.each(Object.keys(RESTARTS))(
  "calls overflow and saves go on after a kill, with %s",
  async restart => {
    // Not in the temporary directory, which the restart takes away.
    const folder = spillFolder();
    const path = { folder, file: join(folder, "store.save") };
    using _ = warnings();
    const name = freshName();
    const killed = script(
      name,
      `globalThis.refs = [large(1), large(2)];
      await pool.store.wait(refs);
      pool.store.put(["intact", refs[0]], { name: "kept", pin: "name" });
      const { save } = await import(${JSON.stringify(join(root, "src/snapshot/index.ts"))});
      await save(pool.store, ${JSON.stringify(path.file)});
      ${READY}`,
      { workers: 0 },
    );
    expect(await killed.line()).toBe("ready");
    await killed.kill();
    const next = RESTARTS[restart]!(process.env.TMPDIR!);
    process.env.TMPDIR = next;

    await using pool = await Pool.open(name, OPTIONS);
    const missing = [String(pool.store.getSync<[string, string]>("kept")[1])];
    expect(await save(pool.store, path.file)).toMatchObject({ incomplete: ["kept"], missing });
    const ref = large(pool, 3);
    const value = await pool.get(ref);
    expect([filesIn(next).filter(file => file.endsWith(".spill")).length, value.at(-1)]).toEqual([1, 3]);
    expect(() => pool.store.getSync(pool.store.getSync<[string, string]>("kept")[1])).toThrow(SpillError);
    await save(pool.store, path.file);
    const loaded = freshStore();
    await load(loaded, path.file);
    expect(loaded.getSync<string[]>("kept")[0]).toBe("intact");
    // The last file with the result is kept, and only that one.
    expect(keptIn(path.folder)).toHaveLength(1);
    writeFileSync(path.file, keptIn(path.folder)[0]!);
    await load(loaded, path.file, { replace: true });
    expect(loaded.getSync<Uint8Array>(loaded.getSync<[string, string]>("kept")[1]).at(-1)).toBe(1);
    pool.store.check();
  },
  60_000,
);

test.each(Object.keys(RESTARTS))(
  "results that were read back into memory outlast their files, with %s",
  async restart => {
    using _ = warnings();
    const name = freshName();
    const options = { ...OPTIONS, workers: 0 };
    const pinned: string[] = [];
    /** Holds results until the pinned ones, which are older, have gone to disk. */
    async function pushOut(pool: Pool): Promise<void> {
      using held = new DisposableStack();
      const isOnDisk = (ref: string) => pool.store.objects().find(each => each.ref === ref)!.state === "spilled";
      for (let i = 0; i < 32 && !pinned.every(isOnDisk); i++)
        await pool.store.wait([held.use(resize.with({ pool }).submit(Uint8Array.of(0), MIB / 8))]);
      expect(pinned.map(isOnDisk)).toEqual([true, true]);
    }
    const read = ({ store }: Pool) =>
      pinned.map(ref => store.lease(store.parse<Uint8Array>(ref)).use(value => value.at(-1)));
    {
      await using pool = await Pool.open(name, options);
      for (const byte of [1, 2]) {
        const ref = resize.with({ pool }).submit(Uint8Array.of(byte), MIB / 8);
        await pool.store.wait([ref]);
        pool.store.pin(ref);
        pinned.push(`${ref}`);
      }
      await pushOut(pool);
      expect([read(pool), pool.store.stats().spilled]).toEqual([[1, 2], 0]);
    }
    process.env.TMPDIR = RESTARTS[restart]!(process.env.TMPDIR!);

    await using pool = await Pool.open(name, options);
    await pushOut(pool);
    expect(read(pool)).toEqual([1, 2]);
    pool.store.check();
  },
  60_000,
);

test("a directory stays while it has files, and then gives way, also beside a process that stays", async () => {
  using _ = warnings();
  const [first, second] = [process.env.TMPDIR!, spillFolder()];
  await using pool = await Pool.open(freshName(), { ...OPTIONS, workers: 0 });
  const held = large(pool, 1);
  await pool.store.wait([held]);
  process.env.TMPDIR = second;
  const other = script(
    pool.store.name,
    `for await (const line of console) {
      const ref = large(Number(line));
      await pool.store.wait([ref]);
      (globalThis.refs ??= []).push(ref);
      console.log(String(ref));
    }`,
    { workers: 0 },
  );
  const beside = pool.store.parse(await other.ask("2"));
  expect([filesIn(first).length, readdirSync(second)]).toEqual([2, []]);
  for (const ref of [held, beside]) pool.store.free(ref);
  const moved = pool.store.parse<Uint8Array>(await other.ask("3"));
  expect([readdirSync(first), filesIn(second).length, pool.store.getSync(moved).at(-1)]).toEqual([[], 1, 3]);
  pool.store.check();
}, 60_000);

test.each([
  ["closes its pool", "await pool.close();"],
  ["runs out of work", ""],
  ["calls exit", "process.exit(0);"],
])(
  "a script that %s leaves nothing in the temporary directory",
  async (_, end) => {
    const name = freshName();
    const code = `
      const small = Array.from({ length: 24 }, (_, i) => resize.submit(Uint8Array.of(i), MIB / 8));
      await pool.store.wait(small);
      for (const ref of small.splice(12)) pool.store.free(ref);
      globalThis.held = [small, await pool.get(small), large(1), await pool.get(large(2))];
      held.push(await pool.run(resize, new Uint8Array(3 * MIB), 1));
      console.log(pool.store.stats().spillFiles > 2);
      ${end}`;
    const child = script(name, code, { keepAlive: false });
    expect([await child.line(), await child.exited, readdirSync(process.env.TMPDIR!)]).toEqual(["true", 0, []]);
    using store = Store.open(name, { directory });
    store.check();
    expect(store.stats()).toMatchObject({ spillFiles: 0, quarantinedTotal: 0, recoveredTotal: 0 });
  },
  60_000,
);

test("a warning has the error that a full store cannot hold", async () => {
  const code = `
    const { rejectResults, failureOf } = await import(${JSON.stringify(join(root, "src/tasks/protocol/failure.ts"))});
    const { pendingOf } = await import(${JSON.stringify(join(root, "src/store/access.ts"))});
    const result = pendingOf(pool.store).promise();
    for (let bytes = MIB; bytes >= 1; bytes /= 2)
      try { for (;;) pool.store.put(new Uint8Array(bytes), { pin: true }); } catch {}
    const warned = new Promise(resolve => process.once("warning", resolve));
    rejectResults(pool.store, [result], failureOf(new Error("out of paper"), { task: "print", pid: 1 }));
    const error = await pool.get(result).catch(error => error.name);
    const { code, message } = await warned;
    console.log(JSON.stringify([error, code, message]));
    await pool.close();`;
  const child = script(freshName(), code, { workers: 0, overflow: false, fullTimeout: 0, gc: "never" });
  expect(await child.json()).toEqual([
    "ObjectLostError",
    "PLASMID_ERROR_LOST",
    expect.stringContaining("out of paper"),
  ]);
  expect(await child.exited).toBe(0);
}, 60_000);

const mayMount = spawnSync("unshare", ["-Urm", "mount", "-t", "tmpfs", "none", "/tmp"]).status === 0;

/** Runs a command with a file system of its own at `TMPDIR`. */
const withTmpfs = (options: string) => [
  ...["unshare", "-Urm", "sh", "-c"],
  `mount -t tmpfs -o ${options} none "$TMPDIR" && exec "$0" "$@"`,
];

/** Prints the errors of a result and of arguments that exceed the store. */
const REFUSED = `
  const messageOf = call => call().then(() => "", error => error.message);
  const messages = await Promise.all([
    messageOf(async () => pool.get(large(1))),
    messageOf(async () => pool.run(resize, Uint8Array.of(1), 3 * MIB)),
    messageOf(async () => pool.run(resize, new Uint8Array(3 * MIB), 1)),
    messageOf(async () => pool.get(resize.submit(new Uint8Array(3 * MIB), 1))),
  ]);
  console.log(JSON.stringify(messages));
  await pool.close();`;

async function expectRefusals(child: Child, cause: string): Promise<void> {
  const refusal = expect.stringContaining(`the directory ${process.env.TMPDIR} ${cause}`);
  expect([await child.json(), await child.exited]).toEqual([Array(4).fill(refusal), 0]);
}

test("the caller's error names a missing directory", async () => {
  process.env.TMPDIR = join(process.env.TMPDIR!, "missing");
  await expectRefusals(script(freshName(), REFUSED), "is missing");
}, 60_000);

describe.skipIf(!mayMount)("with a private temporary directory", () => {
  test("the caller's error says that it is read-only, or not shared", async () => {
    await expectRefusals(script(freshName(), REFUSED, {}, withTmpfs("ro")), "is read-only");
    const name = freshName();
    // The outer process must be in the same user namespace, or its mounts cannot be inspected.
    const outer = script(name, READY, { workers: 0 }, ["unshare", "-Urm"]);
    expect(await outer.line()).toBe("ready");
    const beside = ["nsenter", "-U", "--preserve-credentials", "-t", `${outer.pid}`, "unshare", "-m"];
    const inner = script(name, REFUSED, {}, [...beside, ...withTmpfs("size=16m").slice(2)]);
    await expectRefusals(inner, `is not shared with process ${outer.pid}`);
  }, 60_000);

  test("workers and actors start while the store's file system is full", async () => {
    const code = `
      const { writeFileSync } = await import("node:fs");
      const { Resizer } = await import(${JSON.stringify(join(root, "spec/tasks/burst-tasks.ts"))});
      const directory = process.env.TMPDIR + "/stores";
      const full = await Pool.open("full", { directory, capacity: "2MiB", workers: 1, maxTasksPerWorker: 1 });
      const run = async () => {
        await using resizer = await Resizer.create({ pool: full });
        return (await full.run(resize, await resizer.resize(Uint8Array.of(1), 2), 3)).length;
      };
      // These allocate the pages that the store needs.
      await Promise.all([run(), run()]);
      let error;
      try { writeFileSync(directory + "/filler", new Uint8Array(16 * MIB)); } catch ({ code }) { error = code; }
      console.log(JSON.stringify([error, await run()]));
      process.exit(0);`;
    const child = script(freshName(), code, { workers: 0 }, withTmpfs("size=16m"));
    expect([await child.json(), await child.exited]).toEqual([["ENOSPC", 3], 0]);
  }, 60_000);

  test("the limit follows the file system, and only results that are held fill it", async () => {
    const name = freshName();
    await expectRefusals(script(name, REFUSED, {}, withTmpfs("size=4m")), "is at its limit");
    const code = `
      for (let i = 0; i < 5; i++) {
        await pool.run(resize, Uint8Array.of(i), 3 * MIB);
        await pool.get(large(i));
        await pool.run(resize, new Uint8Array(3 * MIB), 1);
        await pool.get(resize.submit(new Uint8Array(3 * MIB), 1));
      }
      globalThis.held = [large(1)];
      await pool.get(held);
      // Each needs the file of the one before it, of which the worker still has a view.
      for (let i = 0; i < 5; i++) await pool.get(resize.submit(new Uint8Array(3 * MIB), 1));
      held.push(large(2));
      await pool.get(held);
      ${REFUSED}`;
    await expectRefusals(script(name, code, {}, withTmpfs("size=16m")), "is at its limit");
  }, 120_000);

  test("at the limit, submit throws while other tasks run, and queued calls fail after one wait for all", async () => {
    const code = `
      const big = new Uint8Array(3 * MIB);
      globalThis.held = [large(1), large(2)];
      await pool.store.wait(held);
      const { pendingOf } = await import(${JSON.stringify(join(root, "src/store/access.ts"))});
      const unfinished = resize.submit(pendingOf(pool.store).promise(), 1);
      let thrown;
      try { resize.submit(big, 1); } catch (error) { thrown = error.name; }
      const failures = [];
      const calls = Array.from({ length: 8 }, () => pool.run(resize, big, 1).catch(error => failures.push(error.name)));
      // If each call had a wait of its own, only three more would fail before this one ends.
      await calls[0];
      await Promise.race([Promise.all(calls), pool.store.wait([unfinished], { timeout: 9000 }).catch(() => {})]);
      console.log(JSON.stringify([thrown, failures]));
      process.exit(0);`;
    const child = script(freshName(), code, {}, withTmpfs("size=16m"));
    expect([await child.json(), await child.exited]).toEqual([["StoreFullError", Array(8).fill("StoreFullError")], 0]);
  }, 60_000);
});
