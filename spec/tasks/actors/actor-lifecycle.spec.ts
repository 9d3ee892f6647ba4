import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { InvalidArgumentError } from "../../../src/index.ts";
import {
  Actor,
  ActorDiedError,
  ActorNameTakenError,
  ActorNotFoundError,
  type ConnectedPool,
  Pool,
  TaskCancelledError,
  TaskError,
} from "../../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { temporaryFolder } from "../../support/program.ts";
import { timeoutsEnv } from "../../support/timeouts.ts";
import { FOREVER_MS, until } from "../../support/until.ts";
import { callWith, idOf, Journal, linesOf, listenBriefly, nameErrors, neverEnds, Plain } from "../actor-classes.ts";

let files: ReturnType<typeof temporaryFolder>;
let stores: TestFolder;
beforeAll(() => {
  files = temporaryFolder("journals");
  stores = new TestFolder();
});
afterAll(() => {
  files[Symbol.dispose]();
  stores[Symbol.dispose]();
});

const newFile = () => join(files.path, crypto.randomUUID());
const errorOf = (work: Promise<unknown>) =>
  work.then(
    () => undefined,
    error => error,
  );
const open = (name: string, workers = 0) =>
  Pool.open(name, { workers, capacity: "16MiB", lifetime: "last-close", directory: stores.path });
const connect = () => Pool.connect("main", { directory: stores.path });
const serve = (env = {}) =>
  ServeProcess.start(
    stores.path,
    ["--capacity", "16MiB", "--workers", "1", "--modules", join(import.meta.dir, "..")],
    env,
  );

describe.each(["a pool without workers", "a server"])("in %s", kind => {
  let server: ServeProcess | undefined;
  let pool: Pool | ConnectedPool;
  beforeAll(async () => {
    if (kind === "a server") server = await serve();
    pool = server === undefined ? await open("own") : await connect();
  });
  afterAll(async () => {
    await pool.close();
    await server?.[Symbol.asyncDispose]();
  });

  test("concurrent getOrCreate calls, also in tasks, construct one actor", async () => {
    const file = newFile();
    const get = async () => (await Journal.getOrCreate({ name: "one", args: [file] })).id();
    const ids: string[] = await Promise.all([get(), get(), pool.get(idOf.submit("one", file)), get()]);
    await using found = await Journal.lookup("one");
    expect(ids).toEqual(Array(4).fill(await found.id()));
    expect(linesOf(file)).toEqual(["constructed"]);
    expect(await Actor.list()).toEqual([
      {
        type: "Journal",
        name: "one",
        pid: expect.any(Number),
        calls: expect.any(Number),
        restarts: 0,
        isOutdated: false,
      },
    ]);

    const missing = await errorOf(Journal.lookup("missing"));
    const taken = await errorOf(Journal.create({ name: "one", args: [file] }));
    const otherClass = await errorOf(Plain.getOrCreate({ name: "one", args: [file] }));
    expect(missing).toBeInstanceOf(ActorNotFoundError);
    expect(taken).toBeInstanceOf(ActorNameTakenError);
    expect(otherClass).toBeInstanceOf(ActorNameTakenError);
    expect(otherClass.message).toContain('class "Journal", not "Plain"');
    for (const error of [missing, taken]) {
      expect(error).toBeInstanceOf(InvalidArgumentError);
      expect(error.code).toBe("ERR_PLASMID_INVALID");
    }
    expect(await pool.get(nameErrors.submit("one"))).toEqual(["ActorNotFoundError", "ActorNameTakenError"]);
  });

  test("getOrCreate never returns an actor whose constructor fails", async () => {
    const options = { name: "flaky", args: [newFile(), "fails once"] as [string, "fails once"] };
    const outcomes = await Promise.all(
      [1, 2].map(async () => (await Journal.getOrCreate(options)).add(1)).map(errorOf),
    );
    expect(outcomes.filter(error => error !== undefined)).toEqual([expect.any(TaskError)]);
    await using survivor = await Journal.lookup("flaky");
    expect(await survivor.add(0)).toBe(1);
  });

  test("a timeout or a signal drops a queued call, aborts a running one, and spares the others", async () => {
    const file = newFile();
    await using journal = await Journal.create({ name: "limited", args: [file] });
    const controller = new AbortController();
    const running = errorOf(journal.with({ signal: controller.signal }).listen());
    const aborted = journal.with({ signal: controller.signal }).call.add(100);
    const innocent = journal.with({ timeout: 60_000 }).add(1);
    await until(() => linesOf(file).includes("listening"));
    const late = await errorOf(journal.with({ timeout: 10 }).add(10));
    expect(late).toBeInstanceOf(TaskCancelledError);
    expect(late.message).toContain('"add" was cancelled: it took longer than 10 ms');
    controller.abort();
    expect(await running).toBeInstanceOf(TaskCancelledError);
    expect(await errorOf(pool.get(aborted))).toBeInstanceOf(TaskCancelledError);
    expect(await errorOf(journal.with({ signal: controller.signal }).add(1000))).toBeInstanceOf(TaskCancelledError);
    expect([await innocent, await journal.add(0)]).toEqual([1, 1]);
    expect(linesOf(file)).toEqual(["constructed", "listening", "aborted"]);

    expect(await errorOf(pool.get(listenBriefly.submit("limited")))).toBeInstanceOf(TaskCancelledError);
    expect(await journal.add(0)).toBe(1);
  });

  test("the caller of a blocked process gives up on time, and its queued calls never run", async () => {
    const [file, gate] = [newFile(), newFile()];
    await using journal = await Journal.create({ args: [file] });
    const controller = new AbortController();
    const blocked = errorOf(journal.with({ signal: controller.signal }).block(gate));
    const hurried = journal.with({ timeout: 10 });
    const queued = Array.from({ length: 500 }, () => errorOf(hurried.add(10)));
    await until(() => linesOf(file).includes("blocking"));
    controller.abort();
    for (const call of [blocked, ...queued]) expect(await call).toBeInstanceOf(TaskCancelledError);
    writeFileSync(gate, "");
    expect(await journal.add(0)).toBe(1);
  });

  test("a call that times out while it waits for space does not hold up later calls", async () => {
    await using journal = await Journal.create({ args: [newFile()] });
    using _filler = pool.store.put(new Uint8Array(10_000_000));
    const large = errorOf(journal.with({ timeout: 10 }).add(10, new Uint8Array(10_000_000)));
    expect(await journal.add(1)).toBe(1);
    expect(await large).toBeInstanceOf(TaskCancelledError);
  });

  test("an actor's own method `with` stays callable", async () => {
    const file = newFile();
    {
      await using plain = await Plain.create({ name: "plain", args: [file] });
      const calls = [plain, await Plain.lookup("plain")].map(proxy => proxy.with({ timeout: 1 }));
      for (const call of [...calls, pool.get(callWith.submit(plain))]) expect(await call).toEqual({ timeout: 1 });
    }
    expect(linesOf(file)).toEqual(["disposed"]);
  });

  test("the dispose method runs once, after the pending calls and before a successor starts", async () => {
    const file = newFile();
    const first = await Journal.create({ name: "succession", args: [file] });
    const pending = first.add(1);
    const stopping = [first[Symbol.asyncDispose](), first[Symbol.asyncDispose]()];
    const successor = Journal.getOrCreate({ name: "succession", args: [file] });
    await stopping[1];
    expect(linesOf(file)).toContain("disposed at 1");
    await using _second = await successor;
    expect(await pending).toBe(1);
    expect(linesOf(file)).toEqual(["constructed", "disposed at 1", "constructed"]);
  });
});

test("invalid options are refused", async () => {
  await using _pool = await open("invalid");
  await using journal = await Journal.create({ args: [newFile()] });
  for (const options of [{ timeout: -1 }, { timeout: "1" }, { signal: new AbortController() }, 500])
    expect(() => journal.with(options as never)).toThrow(InvalidArgumentError);
  for (const options of [undefined, "name", { name: 1 }, { name: "a", args: 1 }, { name: "a", pool: "main" }])
    expect(await errorOf(Journal.getOrCreate(options as never))).toBeInstanceOf(InvalidArgumentError);
});

test("the `pool` option selects the pool, even among pools on one store", async () => {
  await using first = await open("twice");
  await using second = await open("twice");
  await using created = await Journal.create({ pool: first, name: "here", args: [newFile()] });
  expect(await created.add(1)).toBe(1);
  expect(await (await Journal.lookup("here", { pool: first })).with({ timeout: 60_000 }).add(1)).toBe(2);
  expect(await (await Journal.getOrCreate({ pool: first, name: "here", args: [""] })).add(1)).toBe(3);
  expect(await errorOf(Journal.lookup("here"))).toBeInstanceOf(ActorNotFoundError);
  expect([(await Actor.list({ pool: first })).length, (await Actor.list({ pool: second })).length]).toEqual([1, 0]);
  await created[Symbol.asyncDispose]();
  expect(await Actor.list({ pool: first })).toEqual([]);
});

test("closing a pool aborts an endless call, and lets an actor dispose of its own actors", async () => {
  const [file, inner] = [newFile(), newFile()];
  const pool = await open("closing");
  const journal = await Journal.create({ args: [file] });
  await journal.own(inner);
  const endless = errorOf(journal.listen());
  await until(() => linesOf(file).includes("listening"));
  await pool.close({ drain: false });
  expect(linesOf(file)).toEqual(["constructed", "listening", "aborted", "disposed at 0"]);
  expect(linesOf(inner)).toEqual(["disposed"]);
  expect(await endless).toBeInstanceOf(Error);
});

test.each([0, 1])(
  "a closing pool with %d workers cancels its tasks, but runs those of a dispose method",
  async workers => {
    const file = newFile();
    const pool = await open("last-tasks", workers);
    await Journal.create({ name: "kept", args: [file, "submits"] });
    const errors = [1, 2].map(() => errorOf(pool.run(neverEnds)));
    await until(() => pool.progress().running > 0);
    await pool.close({ drain: false });
    expect(linesOf(file)).toEqual(["constructed", "disposed at 7"]);
    for (const error of errors) expect(await error).toBeInstanceOf(TaskCancelledError);
  },
);

test("an actor is disposed of when its last proxy is released", async () => {
  const file = newFile();
  await using _pool = await open("dropped");
  await (async () => void (await Plain.create({ args: [file] })))();
  await until(() => {
    Bun.gc(true);
    return linesOf(file).includes("disposed");
  });
});

test("the clients of a server share one actor, which is disposed of with its creator or the server", async () => {
  await using server = await serve();
  const [shared, owned] = [newFile(), newFile()];
  const pools = await Promise.all([connect(), connect(), connect()]);
  const options = { name: "shared", args: [shared] as [string], detached: true };
  const counts = await Promise.all(pools.map(async pool => (await Journal.getOrCreate({ ...options, pool })).add(1)));
  expect(counts.sort()).toEqual([1, 2, 3]);
  await Journal.create({ name: "owned", args: [owned] });
  for (const pool of pools) await pool.close();
  await until(() => linesOf(owned).includes("disposed at 0"));
  expect(linesOf(shared)).toEqual(["constructed"]);
  server.child.kill("SIGTERM");
  await server.child.exited;
  expect(linesOf(shared)).toEqual(["constructed", "disposed at 3"]);
});

test("on a server, an actor that outlives its creator cannot create a named actor, which nothing would stop", async () => {
  await using _server = await serve();
  const owned = newFile();
  const creator = await connect();
  await Journal.create({ name: "owned", args: [owned] });
  creator.store.put(await Journal.create({ args: [newFile()] }), { name: "survivor" });
  await using pool = await connect();
  const survivor = (await pool.store.get("survivor")) as Awaited<ReturnType<typeof Journal.create>>;
  await creator.close();
  await until(() => linesOf(owned).includes("disposed at 0"));
  await expect(survivor.own(newFile(), "orphan")).rejects.toThrow("creator has exited");
  await survivor.own(newFile());
  pool.store.free("survivor");
});

test.each([
  [
    "throws",
    "threw RangeError: cannot flush",
    'The dispose method of actor "Journal" failed: RangeError: cannot flush',
  ],
  ["hangs", "within 300 ms", "its dispose method did not finish within 300 ms"],
  ["exits", "its process exited", undefined],
] as const)("a server stops an actor whose dispose method %s", async (behavior, how, logged) => {
  await using server = await serve(timeoutsEnv({ actorDisposeMs: behavior === "hangs" ? 300 : FOREVER_MS }));
  await using _pool = await Pool.connect("main", { directory: stores.path, logs: false });
  const journal = await Journal.create({ args: [newFile(), behavior], restarts: 1 });
  await expect(journal[Symbol.asyncDispose]()).rejects.toMatchObject({
    code: "ERR_PLASMID_TASK",
    message: expect.stringContaining(how),
  });
  expect(await errorOf(journal.add(1))).toBeInstanceOf(ActorDiedError);
  expect(await Actor.list()).toEqual([]);
  if (logged !== undefined) await server.logged(logged);
});
