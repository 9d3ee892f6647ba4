import { afterAll, expect, test } from "bun:test";
import { outputOf } from "../../support/child-output.ts";
import { AppFolder, report } from "../app-folder.ts";

const OPTIONS = '{ workers: 1, capacity: "16MiB", lifetime: "last-close" }';

const app = new AppFolder({
  "tasks.ts": `
    import { task } from "plasmid-store/tasks";
    export const hasHost = task(import.meta, "hasHost", () => Object.keys(require.cache).some(path => path.endsWith("task-host.ts")));
    export const streams = task(import.meta, "streams", () => {
      const isLazy = () => ["stdout", "stderr"].map(name => "get" in Object.getOwnPropertyDescriptor(process, name));
      const before = isLazy();
      const { log } = console;
      globalThis.console = { log: (...parts) => log("patched", ...parts) };
      console.log("once");
      console.log("twice");
      const { stdout } = process;
      process.stderr = stdout;
      return [before, isLazy(), process.stdout === stdout, process.stderr === stdout, stdout.fd];
    });`,
  "order.ts": `
    import { Store } from "plasmid-store";
    import { Pool } from "plasmid-store/tasks";
    import { hasHost } from "./tasks.ts";
    const steps = [];
    const isHostLoaded = () => Object.keys(require.cache).some(path => path.endsWith("task-host.ts"));
    const { spawn } = Bun;
    Bun.spawn = (...args) => (steps.push(["spawn", isHostLoaded(), Store.list().length]), spawn(...args));
    await using pool = await Pool.open("start", ${OPTIONS});
    steps.push(["open", isHostLoaded(), Store.list().length], ["worker", await pool.run(hasHost)]);
    ${report("steps")}`,
  "fails.ts": `
    import { Store } from "plasmid-store";
    import { Pool } from "plasmid-store/tasks";
    using store = Store.open("start", { capacity: "4MiB", lifetime: "last-close" });
    const children = [];
    const { spawn } = Bun;
    Bun.spawn = (...args) => children[children.push(spawn(...args)) - 1];
    const error = await Pool.open("start", ${OPTIONS}).catch(error => error);
    await Promise.all(children.map(child => child.exited));
    ${report("[error.name, children.map(child => child.signalCode)]")}`,
  "streams.ts": `
    import { Pool } from "plasmid-store/tasks";
    import { streams } from "./tasks.ts";
    await using pool = await Pool.open("start", ${OPTIONS});
    ${report("await pool.run(streams)")}`,
});
afterAll(() => app[Symbol.dispose]());

test("a pool spawns its worker before it opens its store and loads its host, which workers never load", async () => {
  // From the sources, whose file names show what is loaded.
  const { result } = await app.run(["order.ts"], {
    PLASMID_TEST_CODE: "",
    PLASMID_DIRECTORY: `${app.stores.path}/new`,
  });
  expect(result).toEqual([
    ["spawn", false, 0],
    ["open", true, 1],
    ["worker", false],
  ]);
});

test("a pool whose store cannot be opened kills the workers that it has spawned", async () => {
  expect(await app.run(["fails.ts"])).toEqual({ result: ["CapacityError", ["SIGKILL"]], stderr: "" });
});

test("a worker creates its streams on first use, and tasks can replace them and the console", async () => {
  const lines = (await outputOf(app.spawn([process.execPath, "streams.ts"]))).stdout.trimEnd().split("\n");
  expect(lines).toEqual([
    expect.stringMatching(/^\(streams, pid \d+\) patched once$/),
    expect.stringMatching(/^\(streams, pid \d+\) patched twice$/),
    "result: [[true,true],[false,false],true,true,1]",
  ]);
});
