import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { InvalidArgumentError, NodeUnavailableError } from "../../../src/base/errors.ts";
import { capture } from "../../../src/codec/index.ts";
import { Connection } from "../../../src/rpc/connection.ts";
import type { HostReport } from "../../../src/server/tasks/host-report.ts";
import {
  type ActorProxy,
  type ConnectedPool,
  Pool,
  TaskError,
  TaskQueueFullError,
  type TraceEvent,
  task,
  WorkerDiedError,
} from "../../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { outputOf } from "../../support/child-output.ts";
import { putFiller } from "../../support/filler.ts";
import { pauseOutsideLock } from "../../support/pause.ts";
import { temporaryFolder } from "../../support/program.ts";
import { timeoutsEnv } from "../../support/timeouts.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../defined.ts";

const MODULES = join(root, "spec", "tasks");
const ARGS = ["--capacity", "64MiB", "--workers", "2", "--modules", MODULES, "--resources", "gpu=1"];
const ONE_WORKER = ["--capacity", "16MiB", "--workers", "1", "--modules", MODULES];

let folder: TestFolder;
let server: ServeProcess;
let pool: ConnectedPool;
beforeAll(async () => {
  folder = new TestFolder();
  server = await ServeProcess.start(folder.path, ARGS);
  pool = await Pool.connect("main", { directory: folder.path });
});
afterAll(async () => {
  await pool.close();
  await server[Symbol.asyncDispose]();
  folder[Symbol.dispose]();
});

/** Starts another program that uses the same server: see `client.ts`. */
function startClient(work: string): Bun.Subprocess<"ignore", "pipe", "inherit"> {
  const program = [process.execPath, join(MODULES, "client.ts"), folder.path, work];
  return Bun.spawn(program, { stdio: ["ignore", "pipe", "inherit"] });
}

async function reportOf(from: ServeProcess): Promise<HostReport> {
  return (await (await from.fetch("/v1/stores/main/tasks")).json()) as HostReport;
}

/** Starts a task that runs until `finish` is called. Returns when it is the only one that the server runs. */
async function startGated(on = server, via = pool) {
  const files = temporaryFolder("gate");
  const gate = join(files.path, "gate");
  const result = tasks.gated.with({ pool: via }).submit(gate, "finished");
  await until(async () => {
    const { tasks: open } = await reportOf(on);
    return open.length === 1 && open[0]!.task === "gated" && open[0]!.state === "running";
  });
  const finish = () => {
    writeFileSync(gate, "");
    return via.get(result);
  };
  return { ...files, finish };
}

test("a connected pool gets an array of refs", async () => {
  const [first, rest] = tasks.split.with({ pool }).submit("abc");
  expect(await pool.get([rest, pool.store.put(1), first])).toEqual(["bc", 1, "a"]);
});

test("a program runs tasks in the workers of a server", async () => {
  expect(pool.workers).toBe(2);
  expect(await pool.get(tasks.add.submit(tasks.add.submit(1, 2), 3))).toBe(6);
  expect(await pool.get(tasks.pidOf.submit())).not.toBe(server.child.pid);
  const numbers: number[] = [];
  for await (const ref of tasks.numbers.submit(40)) numbers.push(await pool.get(ref));
  expect(numbers).toHaveLength(40);
  expect(await pool.map(tasks.sleep, [3, 2, 1], { chunk: 2 })).toEqual([3, 2, 1]);
  await expect(pool.get(tasks.fail.submit("far"))).rejects.toThrow(TaskError);
  expect(await pool.get(tasks.add.with({ resources: { gpu: 1 } }).submit(1, 1))).toBe(2);
  await expect(pool.get(tasks.add.with({ resources: { gpu: 2 } }).submit(1, 1))).rejects.toThrow(/the pool has 1/);
});

test("progress() counts the tasks of one program", async () => {
  await using own = await Pool.connect("main", { directory: folder.path });
  await pool.get(tasks.add.with({ pool }).submit(1, 2));
  expect(own.progress()).toEqual({ waiting: 0, running: 0, done: 0, failed: 0 });
  const refused = task({ path: "/somewhere/else.ts" } as ImportMeta, "refused", () => 1);
  await own.store.wait([tasks.depth.submit(3), tasks.fail.submit("far"), refused.submit()]);
  const patient = tasks.patient.with({ resources: { gpu: 1 } });
  const [first, second] = [patient.submit(), patient.submit()];
  while (own.progress().running !== 1 || own.progress().done < 3) await Bun.sleep(5);
  expect(own.progress()).toEqual({ waiting: 1, running: 1, done: 3, failed: 2 });
  own.cancel(second);
  own.cancel(first);
  while (own.progress().done < 5) await Bun.sleep(5);
  expect(own.progress()).toMatchObject({ waiting: 0, running: 0, done: 5 });
}, 60_000);

test("a server refuses modules outside of its directories, and functions that are sent by value", async () => {
  const elsewhere = task({ path: "/somewhere/else.ts" } as ImportMeta, "elsewhere", () => 1);
  await expect(pool.get(elsewhere.submit())).rejects.toThrow(/--modules/);
  const local = task(
    import.meta,
    "local",
    capture(
      () => 1,
      () => ({}),
    ) as () => number,
    { code: true },
  );
  await expect(pool.get(local.submit())).rejects.toThrow(/--allow-code/);
  await expect(pool.map(local as never, [1])).rejects.toThrow(/--allow-code/);
});

test("actors are shared by name and stop with their client unless they are detached", async () => {
  const child = startClient("actors");
  expect((await outputOf(child)).stdout).toBe("made\n");
  await child.exited;
  const kept = await tasks.Counter.lookup("kept");
  expect(await kept.add(1)).toBe(11);
  await kept[Symbol.asyncDispose]();
  const gone = async () => {
    for (;;) {
      const found = await tasks.Counter.lookup("passing").catch(() => undefined);
      if (found === undefined) return;
      await Bun.sleep(10);
    }
  };
  await gone();
  await expect(tasks.Counter.lookup("inner")).rejects.toThrow(/No actor/);
  // The actor with the endless call has neither a name nor a proxy.
  await until(async () => (await reportOf(server)).actors.every(({ calls }) => calls === 0));
  await using owner = (await pool.store.get("handed-on")) as ActorProxy<InstanceType<typeof tasks.Owner.type>>;
  expect(await owner.add(1)).toBe(8);
}, 60_000);

test("invalid arguments fail their call, and the connection stays open", async () => {
  await using _first = await tasks.Counter.create({ name: "first" });
  for (const options of [{ name: "first" }, { restarts: -1 }, { args: 5 as never }])
    expect(await tasks.Counter.create(options).catch(error => error)).toBeInstanceOf(InvalidArgumentError);
  await expect(tasks.Counter.lookup(undefined as never)).rejects.toThrow(InvalidArgumentError);
  expect(() => pool.cancel(5 as never)).toThrow(InvalidArgumentError);
  for (const options of [{ near: 5 }, { signal: {} }, { resources: { gpu: Number.POSITIVE_INFINITY } }])
    expect(() => tasks.add.with(options as never).submit(1, 2)).toThrow(InvalidArgumentError);
  expect(await pool.get(tasks.add.submit(1, 2))).toBe(3);
});

test("options that would have no effect, or close the connection, are refused", async () => {
  for (const options of [5000, { resources: 1 }, { timeout: null }, { pool: "main" }])
    expect(() => tasks.add.with(options as never).submit(1, 2)).toThrow(InvalidArgumentError);
  for (const options of [3, { retryOn: true }, { returns: 2 }])
    expect(() => task(import.meta, "refused", tasks.numbers.run, options as never)).toThrow(InvalidArgumentError);
  const directory = folder.path;
  const calls = [
    () => tasks.Counter.create(5 as never),
    () => tasks.Counter.create("name" as never),
    () => Pool.connect("main", { directory, queue: 0 }),
    () => Pool.open("refused", { directory, workers: 0, resources: 2 as never }),
  ];
  for (const call of calls) await expect(call()).rejects.toThrow(InvalidArgumentError);
});

test("a misspelt option is refused", () => {
  expect(() => tasks.add.with({ timeuot: 5 } as never)).toThrow('Did you mean "timeout"?');
});

test("a result can reuse the space of a ref that its task has waited for", async () => {
  const submit = () => tasks.next.with({ resources: { gpu: 1 } }).submit(tasks.zeros.submit(35_000_000));
  expect(await pool.get(tasks.lengthOf.submit(submit()), { timeout: 15_000 })).toBe(35_000_000);
}, 60_000);

test("the tasks of a killed program are cancelled", async () => {
  const child = startClient("stubborn");
  const { value } = await child.stdout.getReader().read();
  expect(new TextDecoder().decode(value)).toBe("running\n");
  child.kill("SIGKILL");
  // The tasks of the killed program would keep both workers busy for a minute.
  expect(await pool.get(tasks.add.submit(4, 5), { timeout: 20_000 })).toBe(9);
}, 60_000);

test.each(["arguments", "arguments in its own pool"])(
  "a killed program leaves none of its %s in the store",
  async work => {
    const { store } = pool;
    const count = () =>
      [...store.objects()].filter(({ state, bytes }) => state === "sealed" && Math.floor(bytes / 1000) === 1000).length;
    const { used } = store.stats();
    const child = startClient(work);
    await child.stdout.getReader().read();
    expect(count()).toBe(8);
    child.kill("SIGKILL");
    await until(() => {
      store.internals.maintenance.reap();
      return count() === 0 && store.stats().used < used + 1_000_000;
    });
  },
  60_000,
);

test("the ref of `near` may be disposed of once the call is made", async () => {
  const near = pool.store.put(0);
  const [sum, creating] = [tasks.add.with({ near }).submit(1, 2), tasks.Counter.create({ near })];
  near[Symbol.dispose]();
  await using counter = await creating;
  expect([await pool.get(sum), await counter.add(1)]).toEqual([3, 1]);
});

test("a result outlives its killed program while another one has a ref", async () => {
  const child = startClient("result");
  const { value } = await child.stdout.getReader().read();
  const result = pool.store.parse<Float64Array>(new TextDecoder().decode(value).trim());
  child.kill("SIGKILL");
  await child.exited;
  pool.store.internals.maintenance.reap();
  // The store evicts all that nobody keeps.
  for (let i = 0; i < 20; i++) putFiller(pool.store, new Uint8Array(4_000_000));
  expect((await pool.get(result)).at(-1)).toBe(7);
}, 60_000);

test.each(["function", "failure", "result"] as const)("a client receives a warning from a task's %s", async from => {
  using error = spyOn(console, "error").mockImplementation(() => undefined);
  await using own = await Pool.connect("main", { directory: folder.path });
  await own.run(tasks.warn, from).catch(() => undefined);
  const printed = () => error.mock.calls.map(([, text]) => text).join("\n");
  await until(() => printed().includes("in detail"));
  expect(printed()).toMatch(new RegExp(`^\\(warn, pid \\d+\\) .*CAREFUL.* from its ${from}`));
  expect(printed().split("from its")).toHaveLength(2);
});

test("a client receives the output of its own tasks, up to a limit", async () => {
  await using _other = await Pool.connect("main", { directory: folder.path });
  using log = spyOn(console, "log").mockImplementation(() => undefined);
  using error = spyOn(console, "error").mockImplementation(() => undefined);
  for (const text of ["hello", "x".repeat(70_000)]) await pool.get(tasks.say.with({ pool }).submit(text));
  while (log.mock.calls.length === 0 || error.mock.calls.length === 0) await Bun.sleep(5);
  expect(log.mock.calls).toEqual([["%s", expect.stringMatching(/^\(say, pid \d+\) hello$/)]]);
  expect(error.mock.calls).toEqual([["%s", expect.stringContaining("prints too much")]]);
});

test("the server releases results without a garbage collection", async () => {
  await using counter = await tasks.Counter.create({ name: "released" });
  const refs = [tasks.add.submit(1, 2), tasks.fail.submit("no"), counter.call.add(1)];
  await pool.store.wait(refs);
  const handles = () => refs.map(ref => pool.store.internals.inspector.objectInfo(ref)?.handles);
  for (let i = 0; i < 100 && handles().some(count => count !== 1); i++) await Bun.sleep(10);
  expect(handles()).toEqual([1, 1, 1]);
});

test("the `queue` option limits the number of a program's tasks", async () => {
  await using small = await Pool.connect("main", { directory: folder.path, queue: 2 });
  const on = tasks.sleep.with({ pool: small });
  const first = [on.submit(20), on.submit(1)];
  expect(() => on.submit(1)).toThrow(TaskQueueFullError);
  const third = await on.submitAsync(3);
  expect(await small.store.get([...first, third])).toEqual([20, 1, 3]);
});

test("the server delays count messages only for a client with room in its queue", async () => {
  for (const queue of [2, 10_000]) {
    await using client = await Pool.connect("main", { directory: folder.path, queue });
    await using counter = await tasks.Counter.create();
    using writes = spyOn(Connection.prototype, "write");
    expect([await client.run(tasks.add, 1, 1), await counter.add(1)]).toEqual([2, 1]);
    expect(writes.mock.calls.map(([line]) => String(line).includes("isUnhurried"))).toEqual([queue > 2, queue > 2]);
  }
});

test("the report of a server lists its tasks, workers and actors", async () => {
  await using _counter = await tasks.Counter.create({ name: "listed" });
  using running = await startGated();
  const report = await reportOf(server);
  expect(report.tasks).toEqual([
    { id: expect.any(String), task: "gated", state: "running", pid: expect.any(Number), ageMs: expect.any(Number) },
  ]);
  expect(report.actors).toContainEqual(expect.objectContaining({ type: "Counter", name: "listed" }));
  expect(report.workers).toHaveLength(2);
  await running.finish();
  await until(async () => (await reportOf(server)).running === 0);
  const trace = (await (await server.fetch("/v1/stores/main/tasks/trace")).json()) as TraceEvent[];
  expect(trace.at(-1)).toMatchObject({ name: "gated" });
  expect(await pool.trace()).toEqual(expect.arrayContaining(trace));
});

test("a blocked thread gets the result of a task that it has just submitted", async () => {
  expect(pool.store.getSync(tasks.add.submit(1, 2), { timeout: 10_000 })).toBe(3);
});

test("the commands `tasks` and `actors` list the tasks and actors of a server", async () => {
  await using _counter = await tasks.Counter.create({ name: "shown" });
  using running = await startGated();
  const run = (...args: string[]) => {
    const program = [process.execPath, join(root, "src", "cli", "main.ts"), ...args, "--directory", folder.path];
    return Bun.spawn(program, { stdio: ["ignore", "pipe", "inherit"] }).stdout.text();
  };
  const [text, json, actors] = await Promise.all([run("tasks"), run("tasks", "--json"), run("actors")]);
  expect(text).toMatch(/^0 waiting, 1 running, \d+ done/);
  expect(text).toMatch(/^gated +running +\d+ +\d+ s +[0-9a-f]{32}$/m);
  expect(JSON.parse(json)).toMatchObject({ running: 1, tasks: [{ task: "gated" }] });
  expect(actors).toMatch(/^Counter +shown +\d+ +0 +0 +\d+ +– +running$/m);
  await running.finish();
});

test("without a server, `plasmid tasks` says that it shows only the pool of a server", async () => {
  using empty = new TestFolder();
  const program = [process.execPath, join(root, "src", "cli", "main.ts"), "tasks", "--directory", empty.path];
  expect(await Bun.spawn(program, { stderr: "pipe" }).stderr.text()).toContain("shows only the pool of `plasmid serve");
});

test("an edited module runs in new workers", async () => {
  using own = temporaryFolder("edited");
  using stores = new TestFolder();
  const module = join(own.path, "module.ts");
  const text = (value: number) => `import { task } from ${JSON.stringify(join(root, "spec/tasks/package.ts"))};
export const version = task(import.meta, "version", () => ${value});`;
  writeFileSync(module, text(1));
  const moduleVersionMs = 100;
  const args = ["--capacity", "16MiB", "--workers", "1", "--modules", own.path];
  await using edited = await ServeProcess.start(stores.path, args, timeoutsEnv({ moduleVersionMs }));
  await using connected = await Pool.connect("main", { directory: stores.path });
  const version = task({ path: module } as ImportMeta, "version", () => 0).with({ pool: connected });
  expect(edited.log).toContain(" ready ");
  expect(await connected.get(version.submit())).toBe(1);
  writeFileSync(module, text(2));
  await Bun.sleep(moduleVersionMs * 1.1);
  expect(await connected.get(version.submit())).toBe(2);
}, 60_000);

test("an invalid message closes only its own connection", async () => {
  const socket = await Bun.connect({ unix: server.socket, socket: { data() {}, close: () => closed.resolve() } });
  const closed = Promise.withResolvers<void>();
  const head = "POST /v1/stores/main/tasks HTTP/1.1\r\nhost: localhost\r\ncontent-length: 1000000\r\n\r\n";
  socket.write(`${head}{"submit":[{"module":"x"}]}\n`);
  await closed.promise;
  expect(await pool.get(tasks.add.submit(1, 1))).toBe(2);
});

test("a stopping server finishes running tasks, and a killed server loses them", async () => {
  using own = new TestFolder();
  const options = { directory: own.path };
  await using first = await ServeProcess.start(own.path, ONE_WORKER);
  const connected = await Pool.connect("main", { ...options, reconnectTimeout: 0 });
  const on = tasks.sleep.with({ pool: connected });
  using running = await startGated(first, connected);
  const waiting = on.submit(400);
  await until(async () => (await reportOf(first)).waiting === 1);
  first.child.kill("SIGTERM");
  await first.logged(" stopping ");
  expect(await running.finish()).toBe("finished");
  await expect(connected.get(waiting)).rejects.toThrow(/cancelled/);
  expect(await first.child.exited).toBe(0);
  expect(() => on.submit(1)).toThrow(NodeUnavailableError);
  await connected.close();
  await using second = await ServeProcess.start(own.path, ONE_WORKER);
  await using again = await Pool.connect("main", options);
  const lost = tasks.stubborn.with({ pool: again }).submit();
  await until(async () => (await reportOf(second)).running > 0);
  // The answer follows the server's acknowledgement of the task.
  await again.ask("listActors", undefined);
  second.child.kill("SIGKILL");
  const { message } = await again.get(lost).catch(error => error);
  expect(message).toMatch(/^The process that was to create the object has exited .+ Submit the task again\.$/);
}, 60_000);

test("a killed server also fails the requests that it has not read, and all later ones", async () => {
  using own = new TestFolder();
  await using stopped = await ServeProcess.start(own.path, ONE_WORKER);
  await using connected = await Pool.connect("main", { directory: own.path, reconnectTimeout: 0 });
  await using counter = await tasks.Counter.create();
  const controller = new AbortController();
  pauseOutsideLock(stopped.child.pid, connected.store);
  const result = tasks.add.with({ signal: controller.signal }).submit(1, 2);
  const made = tasks.Counter.create().catch(error => error); // it may fail before the result does
  await Bun.sleep(20);
  stopped.child.kill("SIGKILL");
  expect(await connected.get(result, { timeout: 10_000 }).catch(error => error)).toBeInstanceOf(WorkerDiedError);
  expect(await made).toBeInstanceOf(WorkerDiedError);
  expect(() => tasks.add.submit(1, 2)).toThrow(NodeUnavailableError);
  expect(() => counter.add(1)).toThrow(NodeUnavailableError);
  await expect(tasks.add.submitAsync(1, 2)).rejects.toThrow(NodeUnavailableError);
  await expect(connected.map(tasks.sleep, [1])).rejects.toThrow(NodeUnavailableError);
  controller.abort();
}, 60_000);

test("an actor's `using` block can exit after its server was killed", async () => {
  using own = new TestFolder();
  await using killed = await ServeProcess.start(own.path, ONE_WORKER);
  await using connected = await Pool.connect("main", { directory: own.path });
  await using _counter = await tasks.Counter.create();
  killed.child.kill("SIGKILL");
  expect(connected.workers).toBeGreaterThan(0);
}, 60_000);
