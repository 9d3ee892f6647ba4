import { afterAll, afterEach, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { connect, type Socket } from "node:net";
import { Connection, type Script } from "../../../src/cluster/directory/connection.ts";
import type { Directory } from "../../../src/cluster/directory/directory.ts";
import { Entries } from "../../../src/cluster/directory/entries.ts";
import { BATCH, PURGE, READ, RESTORE } from "../../../src/cluster/directory/scripts.ts";
import { type DirectoryServer, startDirectory, withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { join, PATIENT_MS, someNode, TIMEOUT_MS } from "./join.ts";

const COUNT = 4 * BATCH;
const namesAt = (version: number) =>
  Array.from({ length: COUNT }, (_, i) => ({ name: `item-${i}`, ref: `v${version}`, version }));

/** Commands whose time grows with a node's entries. */
const WHOLE_KEY = /"SMEMBERS" "[^"]*:entries:|"DEL" .*:(entries:|node:|lost:|cluster")|"LRANGE" .* "-1"/;

/** Watches the commands of all scripts. */
class Monitor {
  readonly #socket: Socket;
  #items = new Set<string>();
  #rest = "";
  #marks = 0;
  /** The most names and copies that one script has touched. */
  maxItems = 0;
  readonly wholeKeyCommands: string[] = [];

  constructor(readonly server: DirectoryServer) {
    this.#socket = connect(server.socket).setEncoding("latin1");
    this.#socket.write("MONITOR\r\n");
    this.#socket.on("data", (text: string) => {
      const lines = (this.#rest + text).split("\r\n");
      this.#rest = lines.pop()!;
      for (const line of lines) this.#read(line);
    });
  }

  #read(line: string): void {
    if (!line.includes(" lua] ")) {
      this.#items = new Set();
      if (line.endsWith('"ECHO" "mark"')) this.#marks++;
      return;
    }
    for (const item of line.match(/item-\d+/g) ?? []) this.#items.add(item);
    this.maxItems = Math.max(this.maxItems, this.#items.size);
    if (WHOLE_KEY.test(line)) this.wholeKeyCommands.push(line);
  }

  async catchUp(): Promise<void> {
    const marks = this.#marks;
    await until(async () => (await this.server.command("ECHO", "mark")) !== null && this.#marks > marks);
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** Calls `before` ahead of each call of a script. If it throws, the connection closes instead. */
function intercept(script: Script, before: (call: number) => unknown): Disposable {
  const { run } = Connection.prototype;
  let calls = 0;
  return spyOn(Connection.prototype, "run").mockImplementation(async function (this: Connection, ...args) {
    try {
      if (args[0] === script) await before(++calls);
    } catch {
      this.close();
    }
    return await run.apply(this, args);
  });
}

const failAt = (script: Script, failing: number) => intercept(script, call => call === failing && Promise.reject());

describe.skipIf(withoutDirectory)("a node with many names and copies", () => {
  let server: DirectoryServer;
  let monitor: Monitor;
  let other: Directory;
  // On a busy machine, MONITOR can slow Redis down beyond the timeout of a command.
  const start = (id: string, options = {}): Promise<Directory> =>
    join(server.url, { node: someNode({ id: id.repeat(16) }), timeoutMs: PATIENT_MS, ...options }).catch(error =>
      error.fault === "silent" ? start(id, options) : Promise.reject(error),
    );
  const countFields = async () =>
    ((await server.command("HKEYS", `${other.prefix}cluster`)) as string[]).filter(field => /^(name|copy):/.test(field))
      .length;
  const untilEmpty = () =>
    until(
      async () => (await countFields()) === 0 && !String(await server.command("KEYS", "*:entries:*")).includes(","),
    );

  beforeAll(async () => {
    server = await startDirectory();
    other = await join(server.url, { timeoutMs: PATIENT_MS });
    await other.lookUp("settled");
    monitor = new Monitor(server);
    await monitor.catchUp();
  }, 60_000);
  afterEach(async () => {
    await untilEmpty();
    await monitor.catchUp();
    // SSCAN may return a little more than it is asked for, and a purge may take a second page.
    expect(monitor.maxItems).toBeWithin(1, 2.5 * BATCH);
    expect(monitor.wholeKeyCommands).toEqual([]);
  }, 60_000);
  afterAll(async () => {
    monitor.close();
    await other.close();
    await server[Symbol.asyncDispose]();
  });

  test("joins, restarts and leaves in batches, also if servers die between them", async () => {
    const names = namesAt(1);
    {
      using _ = failAt(RESTORE, 3);
      await expect(start("a", { names })).rejects.toThrow("has ended");
    }
    const first = await start("a", { names });
    first.addCopies(names.map(({ name }) => name));
    await until(async () => (await countFields()) === 2 * COUNT);
    await first.close({ restartGraceMs: PATIENT_MS });
    {
      using _ = failAt(READ, 3);
      await expect(start("a")).rejects.toThrow("has ended");
    }
    const next = await start("a");
    expect(next.adoptedNames.size).toBe(COUNT);
    using _ = failAt(PURGE, 2);
    await next.close();
    expect(await other.lookUp(`item-${COUNT - 1}`)).toBeUndefined();
    await untilEmpty();
  });

  test("is notified in batches of the names that it lost while it restarted", async () => {
    const first = await start("b", { names: namesAt(2) });
    await first.close({ restartGraceMs: PATIENT_MS });
    await using _heir = await start("c", { names: namesAt(3) });
    await using next = await start("b", { names: first.publishedNames });
    expect(next.adoptedNames.size).toBe(0);
    expect(await next.lookUp("item-0")).toBe("v3");
  });

  test("is swept in batches after its death, and can return before that is done", async () => {
    const { promise: returned, resolve } = Promise.withResolvers<void>();
    using _ = intercept(PURGE, () => returned);
    const dead = await start("d", { names: namesAt(4), timeoutMs: TIMEOUT_MS });
    await dead.close({ restartGraceMs: 1 });
    await until(async () => (await other.lookUp("item-0")) === undefined);
    await using _next = await start("d", { names: namesAt(4).slice(0, BATCH) });
    resolve();
    await until(
      async () => !String(await server.command("HGET", `${other.prefix}cluster`, "head")).includes("garbage"),
    );
    expect(await countFields()).toBe(BATCH);
  });

  test("renews its heartbeat while it restores its directory entries after a rollback", async () => {
    let returns = 0;
    await using node = await start("e", { names: namesAt(5), onReturned: () => returns++ });
    const heartbeat = `${other.prefix}lease:${"e".repeat(16)}`;
    let hasHeartbeat: unknown;
    using _ = intercept(RESTORE, async call => {
      if (call === 1) await server.command("DEL", heartbeat).then(() => Bun.sleep(1100));
      if (call === 2) hasHeartbeat = await server.command("EXISTS", heartbeat);
    });
    await server.command("HSET", `${other.prefix}node:${"e".repeat(16)}`, "sequence", "0");
    await node.lookUp("item-0").catch(() => undefined);
    await until(() => returns > 0);
    expect([hasHeartbeat, await countFields()]).toEqual([1, COUNT]);
    await until(() => other.isAvailable && other.nodes().length === 2);
  });
});

test.skipIf(withoutDirectory)("a node with many names restarts and leaves without SSCAN and UNLINK", async () => {
  await using server = await startDirectory();
  await server.command("ACL", "SETUSER", "default", "-sscan", "-unlink");
  const options = () => ({ node: someNode({ id: "a".repeat(16) }), timeoutMs: PATIENT_MS });
  const first = await join(server.url, { ...options(), names: namesAt(1) });
  await first.close({ restartGraceMs: PATIENT_MS });
  const next = await join(server.url, options());
  expect(next.adoptedNames.size).toBe(COUNT);
  await next.close();
  expect(await server.command("KEYS", "*")).toEqual([]);
});

test("a node remembers only its latest withdrawals", () => {
  const names = Array.from({ length: 10_005 }, (_, i) => ({ name: `${i}`, ref: "ref", version: i }));
  const entries = new Entries(names, undefined, () => {});
  for (const { name } of names) entries.unpublish(`name:${name}`);
  expect([entries.withdrawn.length, entries.withdrawn[0]]).toEqual([10_000, ["name:5", 5]]);
});

test.skipIf(withoutDirectory)("the directory remembers only the latest withdrawals", async () => {
  await using server = await startDirectory();
  await using node = await join(server.url, { timeoutMs: PATIENT_MS });
  const cluster = `${node.prefix}cluster`;
  const rewind = `local head = cjson.decode(redis.call('HGET', KEYS[1], 'head')) head.withdrawals = 32767
    redis.call('HSET', KEYS[1], 'head', cjson.encode(head))`;
  for (const name of ["old", "new"]) {
    await node.publish(name, "ref");
    await server.command("EVAL", rewind, "1", cluster);
    await node.unpublish(name);
  }
  const fields = (await server.command("HKEYS", cluster)) as string[];
  expect(fields.filter(field => field.startsWith("withdraw")).sort()).toEqual(["withdrawal:0", "withdrawn:name:new"]);
});
