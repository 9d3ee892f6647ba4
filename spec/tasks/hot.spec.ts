import { expect, test } from "bun:test";
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { AppFolder } from "./app-folder.ts";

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
