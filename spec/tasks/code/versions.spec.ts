import { expect, test } from "bun:test";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Store, VersionError } from "../../../src/index.ts";
import { Actor, Pool, WorkerDiedError } from "../../../src/tasks/index.ts";
import { findWorkerProgram } from "../../../src/tasks/process/child.ts";
import { workerVersionError } from "../../../src/tasks/process/worker-version.ts";
import own from "../../../src/tasks/protocol.json" with { type: "json" };
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../defined.ts";

// spec/compat/processes.spec.ts has the compatible cases, with real copies of earlier releases.

const LATER = { ...own, version: own.version + 1 };
const OWN_TEXT = `task protocol ${own.version} and store layout ${own.layout}`;

/** An application with a copy of the package that declares any protocol. Its worker program counts its starts, and runs the real one. */
class App implements Disposable {
  readonly #folder = temporaryFolder("versions");
  readonly path = this.#folder.path;
  readonly copy = join(this.path, "node_modules", "plasmid-store");
  readonly serveArgs = ["--capacity", "16MiB", "--modules", this.path, "--modules", join(import.meta.dir, "..")];
  readonly #starts = join(this.path, "starts");

  constructor(protocol: unknown) {
    mkdirSync(join(this.copy, "src", "tasks", "worker"), { recursive: true });
    writeFileSync(join(this.copy, "package.json"), '{ "name": "plasmid-store" }');
    writeFileSync(this.#starts, "");
    writeFileSync(
      join(this.copy, "src", "tasks", "worker", "main.ts"),
      `import ${JSON.stringify(join(root, "src", "tasks", "worker", "main.ts"))};
      require("node:fs").appendFileSync(${JSON.stringify(this.#starts)}, "x");`,
    );
    this.declare(protocol);
  }

  get starts(): number {
    return readFileSync(this.#starts).length;
  }

  declare(protocol: unknown): void {
    writeFileSync(join(this.copy, "src", "tasks", "protocol.json"), JSON.stringify(protocol));
  }

  [Symbol.dispose](): void {
    this.#folder[Symbol.dispose]();
  }
}

test.each([
  [LATER, `uses task protocol ${LATER.version} and store layout ${own.layout}`],
  [{ ...own, layout: own.layout + 1 }, `uses task protocol ${own.version} and store layout ${own.layout + 1}`],
  [null, "has an unreadable src/tasks/protocol.json"],
  [{ version: "one" }, "has an unreadable src/tasks/protocol.json"],
])("a package copy that declares %j is incompatible", (protocol, found) => {
  using app = new App(protocol);
  expect(workerVersionError(findWorkerProgram([app.path]))).toMatchObject({
    code: "ERR_PLASMID_VERSION",
    message: expect.stringContaining(`${app.copy} ${found}, but their host uses ${OWN_TEXT}. Install`),
  });
});

test("a package copy without a worker program is incompatible", () => {
  using app = new App(own);
  rmSync(join(app.copy, "src"), { recursive: true });
  expect(() => findWorkerProgram([app.path])).toThrow(VersionError);
  expect(() => findWorkerProgram([app.path])).toThrow(`${app.copy} has no worker program`);
});

test("a server does not start with an incompatible package copy, and leaves no store", async () => {
  using app = new App(LATER);
  using stores = new TestFolder();
  await using server = await ServeProcess.start(stores.path, [...app.serveArgs, "--workers", "1"]);
  expect(server.log).toContain(`ERR_PLASMID_VERSION: Cannot start workers: the copy of plasmid-store in ${app.copy}`);
  expect(await server.child.exited).toBe(2);
  expect([app.starts, Store.list({ directory: stores.path })]).toEqual([0, []]);
});

test("while the installed package is incompatible, tasks and actors fail and no process starts", async () => {
  using app = new App(own);
  using stores = new TestFolder();
  await using server = await ServeProcess.start(stores.path, [...app.serveArgs, "--workers", "2"]);
  await using pool = await Pool.connect("main", { directory: stores.path });
  const both = tasks.add.with({ cpus: 2 });
  expect(await pool.get(both.submit(1, 2))).toBe(3);
  const counter = await tasks.Counter.create({ restarts: 5 });
  const report = async () => (await server.fetch("/v1/stores/main/tasks")).json();
  const { actors } = (await report()) as { actors: { pid: number }[] };

  app.declare(LATER);
  const [died, queued] = [tasks.die.submit(), both.submit(1, 2)];
  await expect(pool.get(died)).rejects.toThrow(WorkerDiedError);
  const refusal = { code: "ERR_PLASMID_VERSION", message: expect.stringContaining(app.copy) };
  await pool.get(queued).then(
    // It may have had both workers before one died.
    sum => expect(sum).toBe(3),
    error => expect(error).toMatchObject(refusal),
  );
  await expect(pool.get(tasks.add.submit(1, 2))).rejects.toMatchObject(refusal);
  await expect(tasks.Counter.create()).rejects.toMatchObject(refusal);
  process.kill(actors[0]!.pid, "SIGKILL");
  // A call that reaches the dying process would report the kill instead.
  await until(async () => (await Actor.list()).every(({ restarts }) => restarts > 0));
  await expect(counter.add(1)).rejects.toMatchObject({ ...refusal, code: "ERR_PLASMID_ACTOR_DIED" });
  expect(app.starts).toBe(3);

  app.declare(own);
  expect(await pool.get(both.submit(2, 2))).toBe(4);
}, 60_000);

test("a server refuses a client with another task protocol", async () => {
  using stores = new TestFolder();
  await using server = await ServeProcess.start(stores.path, ["--capacity", "16MiB", "--workers", "1"]);
  // Turns the real client into one of a later release.
  const proxy = createServer(client => {
    const upstream = connect(server.socket);
    client.on("data", part =>
      upstream.write(String(part).replace(/(plasmid-task-protocol:) \d+/, `$1 ${LATER.version}`)),
    );
    client.on("close", () => upstream.destroy());
    for (const socket of [client, upstream]) socket.on("error", () => client.destroy());
    upstream.pipe(client);
  });
  const socket = join(stores.path, "proxy.sock");
  await new Promise<void>(resolve => proxy.listen(socket, resolve));
  using _closing = { [Symbol.dispose]: () => void proxy.close() };
  await expect(Pool.connect("main", { directory: stores.path, socket })).rejects.toMatchObject({
    code: "ERR_PLASMID_VERSION",
    message: expect.stringContaining(
      `client uses task protocol ${LATER.version}, but the server uses task protocol ${own.version}`,
    ),
  });
});
