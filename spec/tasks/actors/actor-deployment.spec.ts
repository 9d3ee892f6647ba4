import { expect, test } from "bun:test";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import type { HostReport } from "../../../src/server/tasks/host-report.ts";
import { ServeProcess } from "../../server/serve.ts";
import { until } from "../../support/until.ts";
import { AppFolder, report } from "../app-folder.ts";

/** Opens its own pool and holds a named actor until its stdin closes. */
const EMBEDDED = `
  import { actor, Pool } from "plasmid-store/tasks";
  const Counter = actor(import.meta, "Counter", class { pid = () => process.pid; });
  if (import.meta.main) {
    const warnings = [];
    process.on("warning", ({ message }) => warnings.push(message));
    await using pool = await Pool.open("main", { workers: 0, capacity: "16MiB" });
    const options = { name: process.argv[2] };
    await (await Counter.create(options))[Symbol.asyncDispose]();
    const counter = await Counter.getOrCreate(options);
    console.log(JSON.stringify({ pid: await counter.pid(), warnings }));
    await Bun.stdin.text();
  }`;

test("separate pools warn about a name exactly while another live pool uses it", async () => {
  using app = new AppFolder({ "app.js": EMBEDDED });
  await using stack = new AsyncDisposableStack();
  const start = async (name = "counter") => {
    const env = { ...process.env, PLASMID_DIRECTORY: app.stores.path };
    const child = Bun.spawn([process.execPath, "app.js", name], {
      cwd: app.path,
      env,
      stdio: ["pipe", "pipe", "ignore"],
    });
    stack.defer(async () => void (await Promise.all([child.stdin.end(), child.exited])));
    const { value } = await child.stdout.getReader().read();
    const { warnings } = JSON.parse(Buffer.from(value!).toString()) as { warnings: string[] };
    const kill = () => {
      child.kill("SIGKILL");
      return child.exited;
    };
    return { pid: child.pid, warnings, kill };
  };
  const first = await start();
  const [second, third, other] = await Promise.all([start(), start(), start("ü".repeat(300))]);
  expect([first.warnings, other.warnings]).toEqual([[], []]);
  for (const { warnings } of [second, third])
    expect(warnings).toEqual([expect.stringMatching(/an actor named "counter"\. Actor names are per pool/)]);

  await Promise.all([first.kill(), second.kill()]);
  const restarted = await start();
  expect(restarted.warnings).toEqual([expect.stringContaining(`in process ${third.pid},`)]);
  await Promise.all([third.kill(), restarted.kill()]);
  expect((await start()).warnings).toEqual([]);
}, 60_000);

const GREETER = `
  import { Actor, actor, Pool } from "plasmid-store/tasks";
  import { greeting } from "./greeting.js";
  const Greeter = actor(import.meta, "Greeter", class { greet = () => greeting; });
  if (import.meta.main) {
    await using pool = await Pool.connect("main");
    const get = () => Greeter.getOrCreate({ name: "greeter", detached: true, restarts: 1 });
    const greetings = [await (await get()).greet(), await (await Greeter.lookup("greeter")).greet()];
    ${report("{ greeting: greetings[1], actor: (await Actor.list())[0] }")}
  }`;

test("a detached actor is shown as outdated from an edit of its sources until it restarts", async () => {
  using app = new AppFolder({ "1/app.js": GREETER, "1/greeting.js": 'export const greeting = "old";' });
  const edit = (release: string) =>
    writeFileSync(join(app.path, release, "greeting.js"), 'export const greeting = "new";');
  const args = ["--capacity", "16MiB", "--workers", "1", "--modules", app.path];
  await using server = await ServeProcess.start(app.stores.path, args);
  const run = async (release: string) => {
    const { result, stderr } = await app.run([`${release}/app.js`]);
    return [
      result.greeting,
      result.actor.isOutdated,
      stderr.match(/PlasmidWarning: .*"greeter".* outdated/g)?.length ?? 0,
    ];
  };
  const listed = async () => ((await (await server.fetch("/v1/stores/main/tasks")).json()) as HostReport).actors[0]!;
  expect(await run("1")).toEqual(["old", false, 0]);

  // Releases in other directories: one with the same code, and one with newer code.
  for (const copy of ["2", "3"]) cpSync(join(app.path, "1"), join(app.path, copy), { recursive: true });
  edit("3");
  expect(await Promise.all([run("2"), run("3")])).toEqual([
    ["old", false, 0],
    ["old", false, 1],
  ]);

  edit("1");
  const cli = [process.execPath, join(root, "src", "cli", "main.ts"), "actors", "--directory", app.stores.path];
  const table = Bun.spawn(cli, { stdio: ["ignore", "pipe", "inherit"] }).stdout.text();
  expect(await run("1")).toEqual(["old", true, 1]);
  expect(await table).toMatch(/^Greeter +greeter +\d+ +\d +0 +\d+ +– +running +outdated code$/m);
  expect(await listed()).toMatchObject({ name: "greeter", isOutdated: true });

  process.kill((await listed()).pid, "SIGKILL");
  // The restart is counted before the new process has loaded its code.
  await until(() => listed().then(({ restarts, state }) => restarts === 1 && state === "running"));
  expect(await run("1")).toEqual(["new", false, 0]);
}, 60_000);

test("a module can call getOrCreate at its top level for an actor that it defines", async () => {
  using app = new AppFolder({
    "echo.js": `
      import { actor } from "plasmid-store/tasks";
      const Echo = actor(import.meta, "Echo", class { echo = x => x; });
      export const echo = await Echo.getOrCreate({ name: "echo" });`,
    "app.js": `
      import { Pool } from "plasmid-store/tasks";
      await using pool = await Pool.open("main", { workers: 0, capacity: "16MiB" });
      const { echo } = await import("./echo.js");
      ${report("await echo.echo(1)")}`,
  });
  expect(await app.run(["app.js"])).toEqual({ result: 1, stderr: "" });
}, 60_000);
