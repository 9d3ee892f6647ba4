import { afterAll, describe, expect, test } from "bun:test";
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createOnce, removeUnused } from "../../../perf/compare/lockfile.ts";
import { root } from "../../../scripts/paths.ts";
import { temporaryFolder } from "../../support/program.ts";

const temporary = temporaryFolder("lockfile");
afterAll(() => temporary[Symbol.dispose]());

/** Starts a process that makes a folder in 200 ms, unless it is complete, and logs its steps. With `stays`, it then runs until it is killed. */
function startMaker(directory: string, stays = false) {
  const text = `
    import { appendFileSync, mkdirSync } from "node:fs";
    import { createOnce } from ${JSON.stringify(join(root, "perf/compare/lockfile.ts"))};
    const folder = ${JSON.stringify(directory)};
    await createOnce(folder, async () => {
      appendFileSync(folder + ".log", "begun ");
      await Bun.sleep(200);
      mkdirSync(folder, { recursive: true });
      appendFileSync(folder + ".log", "made ");
    }, 20);
    console.log("locked");
    ${stays ? "setInterval(() => {}, 1000);" : ""}`;
  return Bun.spawn([process.execPath, "-e", text], { cwd: root, stdio: ["ignore", "pipe", "inherit"] });
}

const logOf = (directory: string) => readFileSync(`${directory}.log`, "utf8").trim();

describe.skipIf(Bun.which("flock") === null)("a directory with a lockfile", () => {
  test("is built by one process while the others wait, and all of them finish", async () => {
    const directory = join(temporary.path, "one");
    const makers = [startMaker(directory), startMaker(directory), startMaker(directory)];
    expect(await Promise.all(makers.map(child => child.exited))).toEqual([0, 0, 0]);
    expect(logOf(directory)).toBe("begun made");
  }, 30_000);

  test("is rebuilt after its builder was killed or failed", async () => {
    const directory = join(temporary.path, "two");
    const child = startMaker(directory);
    while (!existsSync(`${directory}.log`)) await Bun.sleep(5);
    child.kill("SIGKILL");
    await child.exited;
    expect(logOf(directory)).toBe("begun");
    await expect(createOnce(directory, () => Promise.reject(new Error("no space")), 20)).rejects.toThrow("no space");
    expect(await startMaker(directory).exited).toBe(0);
    expect(logOf(directory)).toBe("begun begun made");
  }, 30_000);

  test("is rebuilt after it is removed", async () => {
    const directory = join(temporary.path, "removed");
    expect(await startMaker(directory).exited).toBe(0);
    rmSync(directory, { recursive: true });
    expect(await startMaker(directory).exited).toBe(0);
    expect(logOf(directory)).toBe("begun made begun made");
  }, 30_000);

  test("is removed only after the process that holds its lock has exited", async () => {
    const directory = join(temporary.path, "three");
    mkdirSync(directory);
    const remove = async () => rmSync(directory, { recursive: true });
    const child = startMaker(directory, true);
    await child.stdout.getReader().read();
    await removeUnused(directory, remove);
    expect(existsSync(directory)).toBe(true);
    child.kill("SIGKILL");
    await child.exited;
    for (let i = 0; i < 200 && existsSync(directory); i++) {
      await removeUnused(directory, remove);
      await Bun.sleep(20);
    }
    expect(existsSync(directory)).toBe(false);
  }, 30_000);

  test("is not locked if a signal aborts the wait", async () => {
    const directory = join(temporary.path, "four");
    mkdirSync(directory);
    const controller = new AbortController();
    await using held = await createOnce(directory, async () => {}, 20);
    expect(held).toBeDefined();
    rmSync(`${directory}.finished`);
    setTimeout(() => controller.abort(), 100);
    expect(await createOnce(directory, async () => {}, 20, controller.signal)).toBeUndefined();
  }, 30_000);
});
