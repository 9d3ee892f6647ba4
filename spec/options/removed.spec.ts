/** A name that an earlier release accepted is refused in every interface, because ignoring it would change the result. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { checkVariables } from "../../src/base/variables.ts";
import { Channel } from "../../src/channel/index.ts";
import { decode, Encoder, encode } from "../../src/codec/index.ts";
import { SharedMap } from "../../src/collections/index.ts";
import { InvalidArgumentError, Store } from "../../src/index.ts";
import { SETTINGS, variableOf } from "../../src/server/settings/list.ts";
import { collectSettings } from "../../src/server/settings/resolve.ts";
import { Lock, Semaphore } from "../../src/sync/index.ts";
import { Pool, task } from "../../src/tasks/index.ts";
import { run, start } from "../cli/plasmid.ts";
import { serviceVariables } from "../deploy/kubernetes.ts";
import { pythonTest, runPython } from "../python/python.ts";
import { TestServer } from "../server/client.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import { add, Counter } from "../tasks/defined.ts";

cleanUpAfterEach();

test("a removed option is refused with its replacement", async () => {
  const store = freshStore();
  const ref = store.put(1);
  using channel = Channel.open(store, "channel");
  const consumer = channel.each(() => {});
  await using pool = await Pool.open(freshName(), { directory, capacity: "4MiB", lifetime: "last-close", workers: 0 });
  const counter = await Counter.create();
  const connect = (options: object) => Pool.connect("main", { directory, ...options });
  const open = (options: object) => Store.open(store.name, { directory, ...options });
  const cases: [removed: string, replacement: string | undefined, ...calls: ((options: object) => unknown)[]][] = [
    [
      "timeoutMs",
      "timeout",
      options => store.get(ref, options),
      options => store.getSync(ref, options),
      options => store.wait([ref], options),
      options => store.putAsync(1, options),
      options => store.updateAsync("name", () => 1, options),
      options => store.allocateAsync(Uint8Array, 1, options),
      options => channel.send(1, options),
      options => channel.sendMany([1], options),
      options => consumer.stop(options),
      options => Lock.acquire(store, "lock", options),
      options => new Semaphore(store, "semaphore", { permits: 1 }).acquire(options),
      options => add.with(options),
      options => counter.with(options),
      options => pool.get(ref, options),
      options => pool.map(add as never, [], options),
      options => pool.asCompleted([], options),
      options => pool.close(options),
      connect,
    ],
    ["ttlMs", "ttl", options => ref.export(options)],
    ["lockTimeoutMs", "lockTimeout", open, connect],
    ["fullTimeoutMs", "fullTimeout", open, connect],
    ["reconnectTimeoutMs", "reconnectTimeout", connect],
    ["retryDelayMs", "retryDelay", options => task(import.meta, "retried", () => 1, options)],
    ["idleMs", "idle", workers => Pool.open(store.name, { directory, workers })],
    ["maxWorkMs", "maxWork", options => decode(encode(1), options)],
    ["folders", "directories", spill => open({ spill })],
    ["format", undefined, open, options => encode(1, options), options => new Encoder(options)],
  ];
  for (const [removed, replacement, ...calls] of cases) {
    const advice = replacement === undefined ? "The options are" : `Did you mean "${replacement}"?`;
    for (const call of calls) {
      const result = Promise.try(call, { [removed]: 1 });
      await expect(result).rejects.toThrow(InvalidArgumentError);
      await expect(result).rejects.toThrow(`has no option "${removed}". ${advice}`);
    }
  }
  expect(await pool.run(add, 1, 2)).toBe(3);
  await consumer.stop();
});

describe("a removed query parameter is refused with its replacement:", () => {
  let server: TestServer;
  beforeAll(async () => {
    server = await TestServer.start();
  });
  afterAll(() => server[Symbol.asyncDispose]());

  test.each([
    ["GET", "stores/main/objects/map?key=a", "did you mean ?entry?"],
    ["GET", "stores/main/objects?name=map&key=a", "did you mean ?entry?"],
    ["GET", "stores/main/preview?name=map&key=a", "did you mean ?entry?"],
    ["DELETE", "stores/main/objects/map?key=a", "did you mean ?entry?"],
    ["DELETE", "stores/main/objects?name=map&key=a", "did you mean ?entry?"],
    ["PUT", "stores/main/objects/map?key=a&replace", "did you mean ?entry or ?key-field?"],
    ["PUT", "stores/main/objects/new?key=a", "did you mean ?entry or ?key-field?"],
    ["PUT", "stores/main/objects?name=new&key=a", "did you mean ?entry or ?key-field?"],
    ["GET", "cluster/names/map?wait&timeoutMs=5", "did you mean ?timeout?"],
    ["GET", "cluster/names?name=map&wait&timeoutMs=5", "did you mean ?timeout?"],
    ["GET", "stores/main/objects?sort=made", "createdAt"],
  ])("%s %s", async (method, path, advice) => {
    using store = Store.open("main", { directory: server.directory });
    using map = store.put(SharedMap.from({ a: 1 }), { name: "map", replace: true });
    const body = method === "PUT" ? '[{"a":2}]' : undefined;
    const response = await server.fetch(`/v1/${path}`, {
      method,
      body,
      headers: { "content-type": "application/json" },
    });
    expect([response.status, await response.text()]).toEqual([400, expect.stringContaining(advice)]);
    expect([store.find("map")?.equals(map), store.contains("new")]).toEqual([true, false]);
  });
});

test.each(["--format-1", "--format-2"])("the removed flag %s is refused", async flag => {
  const { code, err } = await run(["save", freshStore().name, "/dev/null", "--directory", directory, flag]);
  expect([code, err]).toEqual([2, expect.stringContaining(`unknown option '${flag}'`)]);
});

describe("variables", () => {
  test.each([
    ["PLASMID_MESSAGE_FORMAT", "1", 'PLASMID_MESSAGE_FORMAT is "1". Unset it'],
    ["PLASMID_DIRECTROY", "/run/team", "Did you mean PLASMID_DIRECTORY?"],
    ["PLASMID_directory", "/run/team", "Did you mean PLASMID_DIRECTORY?"],
    ["PLASMID_HUGEPAGES", "0", "Did you mean PLASMID_HUGE_PAGES?"],
    ["PLASMID_HUGE_PAGES", "off", 'PLASMID_HUGE_PAGES is "off"'],
    ["PLASMID_POLLING", "no", 'PLASMID_POLLING is "no"'],
    ["PLASMID_COPY_THREADS", "many", 'PLASMID_COPY_THREADS is "many"'],
  ])("%s=%s is refused before a store is opened or destroyed", (variable, value, message) => {
    const [{ name }, other] = [freshStore(), freshName()];
    process.env[variable] = value;
    try {
      expect(() => Store.open(other, { directory })).toThrow(InvalidArgumentError);
      expect(() => Store.destroy(name, { directory })).toThrow(message);
    } finally {
      delete process.env[variable];
    }
    expect(Store.list({ directory }).filter(found => found === name || found === other)).toEqual([name]);
  });

  test("the command line and the server refuse a removed one", async () => {
    const child = start(["ls", freshStore().name, "--directory", directory], { PLASMID_MESSAGE_FORMAT: "1" });
    expect(await new Response(child.stderr).text()).toContain("PLASMID_MESSAGE_FORMAT");
    expect(await child.exited).not.toBe(0);
    expect(() => collectSettings({}, undefined, { PLASMID_MESSAGE_FORMAT: "2" })).toThrow("PLASMID_MESSAGE_FORMAT");
  });

  const services = ["", "-directory", "-backend", "-library", "-gc", "-code", "-code-cache", "-message", "-copy"];
  const own = ["HOME", "DIR", "PATH", "URL", "NAME", "STORE", "CACHE", "CACHE_TTL", "LOG_FORMAT", "VERSION", "DEBUG"];
  const others: Record<string, string> = Object.assign(
    { PLASMID_MESSAGE_FORMAT: "", PLASMID_ENV_PLASMID_GC: "never" },
    ...services.map(suffix => serviceVariables(`plasmid${suffix}`, "10.96.0.7", 7000)),
    ...own.map(name => ({ [`PLASMID_${name}`]: "1" })),
    ...SETTINGS.filter(({ name }) => name !== "directory").map(setting => ({ [variableOf(setting)]: "1" })),
  );

  test("those of Kubernetes, Docker, the server and the application stop no program", () => {
    expect(others).toHaveProperty("PLASMID_PORT_7000_TCP");
    expect(() => checkVariables(others)).not.toThrow();
  });

  pythonTest("Python refuses the same mistakes, and ignores the same names", async () => {
    const program = `
import json, os
from plasmid_store import InvalidArgumentError
os.environ.update(json.loads(arguments[0]))
Store.open(name).close()
for variable in ["PLASMID_DIRECTROY", "PLASMID_LIBARY", "PLASMID_GC"]:
    os.environ[variable] = "wrong"
    try:
        Store.open(name)
    except InvalidArgumentError as error:
        say(str(error))
    del os.environ[variable]`;
    expect((await runPython(program, freshStore().name, JSON.stringify(others))).split("\n")).toEqual([
      expect.stringContaining("did you mean PLASMID_DIRECTORY?"),
      expect.stringContaining("did you mean PLASMID_LIBRARY?"),
      expect.stringContaining("PLASMID_GC is 'wrong'"),
    ]);
  });
});
