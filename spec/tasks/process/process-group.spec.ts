import { afterAll, expect, test } from "bun:test";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ServeProcess } from "../../server/serve.ts";
import { outputOf } from "../../support/child-output.ts";
import { until } from "../../support/until.ts";
import { AppFolder, report } from "../app-folder.ts";
import { lives } from "../lives.ts";

const OPEN = 'await Pool.open("group", { workers: 1, capacity: "16MiB", lifetime: "last-close" })';
const IMPORTS = `
  import { existsSync, renameSync, writeFileSync } from "node:fs";
  import { actor, Pool, task } from "plasmid-store/tasks";`;

const app = new AppFolder({
  "tasks.ts": `${IMPORTS}
    function announce(name, pids) {
      writeFileSync(name + ".new", JSON.stringify(pids));
      renameSync(name + ".new", name);
    }
    /** Waits in a subprocess until the test writes the file "go". */
    async function wait(directory, name) {
      const shell = Bun.spawn(["sh", "-c", "until [ -e go -o ! -e tasks.ts ]; do sleep 0.01; done"], { cwd: directory });
      announce(directory + "/" + name, [process.pid]);
      return await shell.exited;
    }
    export const waits = task(import.meta, "waits", wait);
    export const Waiter = actor(import.meta, "Waiter", class { wait = wait; });
    export const spins = task(import.meta, "spins", async detached => {
      const shell = Bun.spawn(["sh", "-c", "sleep 60 & echo $!; wait"], { stderr: "inherit", detached });
      const { value } = await shell.stdout.getReader().read();
      announce("task", [shell.pid, Number(Buffer.from(value)), process.pid]);
      for (;;);
    });
    export const starts = task(import.meta, "starts", async (name, isAwaited) => {
      const sleeper = Bun.spawn(["sleep", "60"], { stdout: "ignore", stderr: "ignore" });
      announce(name, [sleeper.pid]);
      if (isAwaited) await sleeper.exited;
    });
    export const runs = task(import.meta, "runs", async program => {
      const child = Bun.spawn([process.execPath, program], { stderr: "pipe" });
      return (await child.stdout.text()) + (await child.stderr.text());
    });`,
  "graceful.ts": `${IMPORTS}
    import { Waiter, waits } from "./tasks.ts";
    for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => {});
    await using pool = process.argv[2] ? await Pool.connect("main") : ${OPEN};
    const waiter = await Waiter.create();
    const results = [pool.get(waits.submit(import.meta.dir, "task")), waiter.wait(import.meta.dir, "actor")];
    ${report("await Promise.all(results)")}`,
  "spins.ts": `${IMPORTS}
    import { spins } from "./tasks.ts";
    await using pool = ${OPEN};
    const ref = spins.submit(process.argv[2] === "detached");
    while (!existsSync("go")) await Bun.sleep(5);
    pool.cancel(ref);
    pool.cancel(ref);
    ${report("await pool.get(ref).catch(error => error.name)")}`,
  "closes.ts": `${IMPORTS}
    import { starts } from "./tasks.ts";
    const pool = ${OPEN};
    const isAwaited = process.argv[2] === "awaited";
    const ref = starts.submit("task", isAwaited);
    if (!isAwaited) await pool.get(ref);
    while (!existsSync("task")) await Bun.sleep(5);
    await pool.close({ drain: false });
    ${report('"closed"')}`,
  "outer.ts": `${IMPORTS}
    import { runs } from "./tasks.ts";
    await using pool = ${OPEN};
    ${report('await pool.get(runs.submit("inner.ts"))')}`,
  "inner.ts": `${IMPORTS}
    import { runs } from "./tasks.ts";
    await using pool = ${OPEN};
    console.log("inner", await pool.get(runs.submit("inner.ts")));`,
});
afterAll(() => app[Symbol.dispose]());

const fileOf = (name: string) => join(app.path, name);
const go = () => writeFileSync(fileOf("go"), "");

function reset(): void {
  for (const name of ["go", "task", "actor"]) rmSync(fileOf(name), { force: true });
}

async function announced(name: string): Promise<number[]> {
  await until(() => existsSync(fileOf(name)));
  return JSON.parse(readFileSync(fileOf(name), "utf8"));
}

/** Sends a signal as a terminal does, to the host's group, and as a service manager does, to each worker. */
async function signalAll(host: number, signal: NodeJS.Signals): Promise<void> {
  const workers = [...(await announced("task")), ...(await announced("actor"))];
  for (const pid of [-host, ...workers]) process.kill(pid, signal);
}

test.each(["SIGINT", "SIGTERM"] as const)(
  "tasks, actors and their subprocesses finish after %s to the application's group",
  async signal => {
    reset();
    const child = app.spawn(["setsid", process.execPath, "graceful.ts"]);
    await signalAll(child.pid, signal);
    go();
    const { stdout, stderr } = await outputOf(child);
    expect([stdout, stderr]).toEqual(["result: [0,0]\n", ""]);
  },
  60_000,
);

test("a server finishes its running tasks after Ctrl-C", async () => {
  reset();
  const args = ["--capacity", "16MiB", "--workers", "1", "--modules", app.path];
  await using server = await ServeProcess.start(app.stores.path, args, {}, ["setsid"]);
  const client = app.run(["graceful.ts", "connect"]);
  await signalAll(server.child.pid, "SIGINT");
  await server.logged(" stopping ");
  go();
  expect((await client).result).toEqual([0, 0]);
  expect(await server.child.exited).toBe(0);
}, 60_000);

test("the subprocesses of a killed task die with it", async () => {
  reset();
  const running = app.run(["spins.ts"]);
  const pids = await announced("task");
  go();
  expect((await running).result).toBe("TaskCancelledError");
  await until(() => !pids.some(lives));
}, 60_000);

test("closing the pool kills the subprocess of a running task, but not that of a finished one", async () => {
  reset();
  await app.run(["closes.ts", "awaited"]);
  const pids = await announced("task");
  await until(() => !pids.some(lives));
  reset();
  await app.run(["closes.ts"]);
  const [sleeper] = (await announced("task")) as [number];
  expect(lives(sleeper)).toBe(true);
  process.kill(sleeper, "SIGKILL");
}, 60_000);

test("a busy worker and its subprocesses die with a killed host", async () => {
  reset();
  const child = app.spawn([process.execPath, "spins.ts"]);
  const pids = await announced("task");
  expect(pids.every(lives)).toBe(true);
  child.kill("SIGKILL");
  await until(() => !pids.some(lives));
}, 60_000);

test("a detached subprocess outlives its worker, and does not keep the application alive", async () => {
  reset();
  const running = app.run(["spins.ts", "detached"]);
  const [shell] = (await announced("task")) as [number];
  try {
    go();
    expect((await running).result).toBe("TaskCancelledError");
    expect(lives(shell)).toBe(true);
  } finally {
    process.kill(-shell, "SIGKILL");
  }
}, 60_000);

test("a program that a task starts can open a pool, unless it would start itself without end", async () => {
  const { result } = await app.run(["outer.ts"]);
  expect(result).toStartWith("inner ");
  expect(result).toContain("started the same program again");
}, 60_000);
