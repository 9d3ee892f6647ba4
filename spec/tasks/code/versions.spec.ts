import { expect, test } from "bun:test";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Store, VersionError } from "../../../src/index.ts";
import { Actor, Pool, WorkerDiedError } from "../../../src/tasks/index.ts";
import { findWorkerProgram } from "../../../src/tasks/process/child.ts";
import { workerVersionError } from "../../../src/tasks/process/worker-version.ts";
import { OWN_RELEASE } from "../../../src/tasks/protocol/release.ts";
import own from "../../../src/tasks/protocol.json" with { type: "json" };
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../defined.ts";

const LATER = { ...own, sharing: own.sharing + 1 };
const LATER_TEXT = `release 7.0.0 (sharing number ${LATER.sharing})`;
const OWN_TEXT = `release ${OWN_RELEASE.release} (sharing number ${own.sharing})`;

/** An application with a copy of the package that declares any protocol. Its worker program counts its starts, and runs the real one. */
class App implements Disposable {
  readonly #folder = temporaryFolder("versions");
  readonly path = this.#folder.path;
  readonly copy = join(this.path, "node_modules", "plasmid-store");
  readonly serveArgs = ["--capacity", "16MiB", "--modules", this.path, "--modules", join(import.meta.dir, "..")];
  readonly #starts = join(this.path, "starts");

  constructor(protocol: unknown) {
    mkdirSync(join(this.copy, "src", "tasks", "worker"), { recursive: true });
    writeFileSync(join(this.copy, "package.json"), '{ "name": "plasmid-store", "version": "7.0.0" }');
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
  [LATER, LATER_TEXT],
  [{ version: own.version, layout: own.layout }, "release 7.0.0 (sharing number 0)"],
  [null, "release 7.0.0 (sharing number 0)"],
])("a package copy that declares %j is incompatible", (protocol, found) => {
  using app = new App(protocol);
  expect(workerVersionError(findWorkerProgram([app.path]))).toMatchObject({
    code: "ERR_PLASMID_VERSION",
    message: expect.stringContaining(
      `${app.copy} has ${found}, which cannot work with ${OWN_TEXT} of their host, process ${process.pid}. Install`,
    ),
  });
});

test("a later release with the same sharing number is compatible", () => {
  using app = new App({ sharing: own.sharing });
  expect(workerVersionError(findWorkerProgram([app.path]))).toBeUndefined();
});

test("a package copy without a worker program is incompatible", () => {
  using app = new App(own);
  rmSync(join(app.copy, "src"), { recursive: true });
  const error = workerVersionError(findWorkerProgram([app.path]));
  expect(error).toBeInstanceOf(VersionError);
  expect(error!.message).toContain(`${app.copy} has release 7.0.0`);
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

/** Connects through a proxy that edits what the client and the server say. */
async function connectThrough(edits: { client?: [RegExp, string]; server?: [RegExp, string] }): Promise<unknown> {
  using stores = new TestFolder();
  const flags = ["--capacity", "16MiB", "--workers", "1", "--modules", join(import.meta.dir, "..")];
  await using server = await ServeProcess.start(stores.path, flags);
  const edited = (part: unknown, edit?: [RegExp, string]) => (edit ? String(part).replace(...edit) : String(part));
  const proxy = createServer(client => {
    const upstream = connect(server.socket);
    client.on("data", part => upstream.write(edited(part, edits.client)));
    upstream.on("data", part => client.write(edited(part, edits.server)));
    client.on("close", () => upstream.destroy());
    upstream.on("end", () => client.end());
    for (const socket of [client, upstream]) socket.on("error", () => client.destroy());
  });
  const socket = join(stores.path, "proxy.sock");
  await new Promise<void>(resolve => proxy.listen(socket, resolve));
  using _closing = { [Symbol.dispose]: () => void proxy.close() };
  await using pool = await Pool.connect("main", { directory: stores.path, socket });
  return await pool.run(tasks.add, 1, 2);
}

const asClient = (sharing: number): [RegExp, string] => [/(plasmid-release:) \S+ \S+/, `$1 ${sharing} 7.0.0`];
const asServer = (sharing: number): [RegExp, string] => [
  /"sharing":\d+,"release":"[^"]*"/,
  `"sharing":${sharing},"release":"7.0.0"`,
];

test.each([
  ["client", { client: asClient(LATER.sharing) }, `the client, process ${process.pid}, has ${LATER_TEXT}`],
  ["server", { server: asServer(LATER.sharing) }, `proxy.sock has ${LATER_TEXT}`],
])("a %s with another sharing number is refused", async (_, edits, text) => {
  await expect(connectThrough(edits)).rejects.toMatchObject({
    code: "ERR_PLASMID_VERSION",
    message: expect.stringContaining(`${text}, which cannot work with ${OWN_TEXT}`),
  });
});

test("a client and a server of different releases with the same sharing number work together", async () => {
  expect(await connectThrough({ client: asClient(own.sharing), server: asServer(own.sharing) })).toBe(3);
});
