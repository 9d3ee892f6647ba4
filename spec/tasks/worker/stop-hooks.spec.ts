/** `onWorkerStop`. Each scene is a program of its own, because hooks belong to a process. */

import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { InvalidArgumentError } from "../../../src/base/errors.ts";
import { onWorkerStop, Pool, task } from "../../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { runText, temporaryFolder, well } from "../../support/program.ts";
import { timeoutsEnv } from "../../support/timeouts.ts";
import { linesOf } from "../actor-classes.ts";

/** Runs `main` beside these definitions. Returns the printed lines, without the prefixes of workers. */
async function runScene(hooks: string, main: string, stopHookMs = 30_000) {
  const { stdout, ...ended } = await runText(
    `import { actor, onWorkerStop, Pool, task, taskContext } from "plasmid-store/tasks";
    const seen = [];
    const note = task(import.meta, "note", text => void seen.push(text));
    const listen = task(import.meta, "listen", async () => {
      Pool.current.store.put(true, { name: "listening", pin: "name" });
      await new Promise(resolve => taskContext().signal.addEventListener("abort", resolve));
      seen.push("aborted");
    });
    const Notes = actor(import.meta, "Notes", class {
      note(text) { seen.push(text); }
      async [Symbol.asyncDispose]() { await Bun.sleep(5); seen.push("disposed"); }
    });
    const flush = async (ms = 20) => { await Bun.sleep(ms); if (seen.length > 0) console.log(seen.splice(0).join()); };
    const open = options => Pool.open("hooks", { capacity: "4MiB", lifetime: "last-close", workers: 1, ...options });
    ${hooks}
    if (import.meta.main) { ${main} }`,
    undefined,
    { ...process.env, ...timeoutsEnv({ stopHookMs }) },
  );
  return {
    lines: stdout
      .replace(/^\(.*?\) /gm, "")
      .trim()
      .split("\n"),
    ended,
  };
}

test("closing a pool waits for a hook, even beyond the time limit for workers without hooks", async () => {
  // The blocking read leaves the worker's messages unread until the pool closes.
  const main = `const pool = await open();
    await pool.run(note, "a");
    pool.store.getSync(hook.submit());
    await pool.close();
    console.log("closed");`;
  const hooks = `const hook = task(import.meta, "hook", () => void onWorkerStop(() => flush(1300)));`;
  expect(await runScene(hooks, main)).toEqual({ lines: ["a", "closed"], ended: well });
});

test("hooks run when a worker is recycled or idle, after an actor's dispose method, and after aborted tasks", async () => {
  const hooks = `onWorkerStop(async () => {
      const name = seen.join();
      await flush();
      if (name !== "") Pool.current.store.put(true, { name, pin: "name" });
    });
    onWorkerStop(() => console.log("removed"))[Symbol.dispose]();`;
  const main = `const pool = await open({ workers: { min: 0, max: 1, idle: 200 }, maxTasksPerWorker: 2 });
    await Promise.all([pool.run(note, "a"), pool.run(note, "b")]);
    await pool.store.get("a,b");
    await pool.run(note, "idle");
    await pool.store.get("idle");
    { await using notes = await Notes.create(); await notes.note("actor"); }
    listen.submit();
    await pool.store.get("listening");
    note.submit("never started");
    await pool.close({ drain: true, timeout: 0 });
    console.log("closed");`;
  const lines = ["a,b", "idle", "actor,disposed", "aborted", "closed"];
  expect(await runScene(hooks, main)).toEqual({ lines, ended: well });
});

test("the hooks of actors and of workers run at the same time when a pool closes", async () => {
  const hooks = `onWorkerStop(async () => {
      Pool.current.store.put(true, { name: seen[0], pin: "name" });
      await Pool.current.store.get(["actor", "task"]);
      console.log("met");
    });`;
  const main = `await using pool = await open();
    await pool.run(note, "task");
    await (await Notes.create({ name: "kept" })).note("actor");`;
  expect(await runScene(hooks, main)).toEqual({ lines: ["met", "met"], ended: well });
});

test("a hook that hangs or blocks its thread delays later tasks and the pool's close only for a limited time", async () => {
  const hooks = `onWorkerStop(() => { while (seen.includes("blocks")) Bun.sleepSync(10); return new Promise(() => {}); });`;
  const main = `const pool = await open({ maxTasksPerWorker: 1 });
    for (const text of ["blocks", "hangs"]) await pool.run(note, text);
    await pool.close();
    console.log("closed");`;
  expect(await runScene(hooks, main, 50)).toMatchObject({ lines: ["closed"], ended: { code: 0, left: [] } });
});

test("hooks run when the application exits without closing its pool, even after one has thrown", async () => {
  const main = `const pool = await open();
    await pool.run(note, "task");
    await (await Notes.create({ name: "kept" })).note("actor");
    await Bun.sleep(10);
    process.exit(0);`;
  const { lines, ended } = await runScene("onWorkerStop(() => seen.missing()); onWorkerStop(flush);", main);
  expect([lines.sort(), ended.code, ended.left]).toEqual([["actor,disposed", "task"], 0, []]);
  expect(ended.stderr).toMatch(/A hook of onWorkerStop failed:.*missing/s);
});

test("a hook runs when the application exits before it has read any message of its worker", async () => {
  const hooks = `const hook = task(import.meta, "hook", () => void onWorkerStop(() => flush()));`;
  const main = `const pool = await open();
    await pool.run(note, "a");
    pool.store.getSync(hook.submit());
    process.exit(0);`;
  expect(await runScene(hooks, main)).toMatchObject({ lines: ["a"], ended: { code: 0, left: [] } });
});

test("a dispose method that is running finishes when the application exits", async () => {
  const hooks = `const Slow = actor(import.meta, "Slow", class {
      async [Symbol.asyncDispose]() {
        Pool.current.store.put(true, { name: "disposing" });
        await Bun.sleep(300);
        console.log("disposed");
      }
    });`;
  const main = `const pool = await open();
    void (await Slow.create())[Symbol.asyncDispose]();
    await pool.store.get("disposing");
    process.exit(0);`;
  expect(await runScene(hooks, main)).toMatchObject({ lines: ["disposed"], ended: { code: 0, left: [] } });
});

test("in the application's process, hooks run whenever a pool without workers closes, and for a limited time", async () => {
  const main = `seen.push("application");
    await (await open()).close();
    onWorkerStop(() => new Promise(() => {}));
    for (const text of ["a", "b"]) {
      const pool = await open({ workers: 0 });
      await pool.run(note, text);
      await pool.close();
      console.log("closed");
    }`;
  const { lines, ended } = await runScene(
    "onWorkerStop(() => seen.length && console.log(seen.splice(0).join()));",
    main,
    50,
  );
  expect([lines, ended.code]).toEqual([["application,a", "closed", "b", "closed"], 0]);
  expect(ended.stderr).toContain("A hook of onWorkerStop did not finish within 50 ms.");
});

test("a server's workers run their hooks after an edit, and when it stops", async () => {
  using own = temporaryFolder("hooks");
  using stores = new TestFolder();
  const [module, file] = [join(own.path, "module.ts"), join(own.path, "flushed")];
  const write = (value: string) =>
    writeFileSync(
      module,
      `import { appendFile } from "node:fs/promises";
      import { onWorkerStop, task } from ${JSON.stringify(join(root, "spec/tasks/package.ts"))};
      onWorkerStop(() => appendFile(${JSON.stringify(file)}, "${value}\\n"));
      export const version = task(import.meta, "version", () => "${value}");`,
    );
  write("old");
  const args = ["--capacity", "16MiB", "--workers", "1", "--modules", own.path];
  const env = timeoutsEnv({ moduleVersionMs: 0, stopHookMs: 30_000 });
  await using server = await ServeProcess.start(stores.path, args, env);
  await using pool = await Pool.connect("main", { directory: stores.path });
  const version = task({ path: module } as ImportMeta, "version", () => "");
  expect(await pool.run(version)).toBe("old");
  write("newer");
  expect(await pool.run(version)).toBe("newer");
  server.child.kill("SIGTERM");
  expect([await server.child.exited, linesOf(file).sort()]).toEqual([0, ["newer", "old"]]);
});

test("a hook must be a function", () => {
  expect(() => onWorkerStop(Promise.resolve() as never)).toThrow(InvalidArgumentError);
});
