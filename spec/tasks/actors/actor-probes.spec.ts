/** Containers, matchers, loggers and reactive stores probe for properties that an object may have. */
import { afterAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { inspect } from "node:util";
import { Pool } from "../../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { Extensible, Forwarding, Patched, Plain, typesOf } from "../probed-actors.ts";

const stores = new TestFolder();
const directory = stores.path;
const server = await ServeProcess.start(directory, [
  "--capacity=16MiB",
  "--workers=1",
  "--modules",
  join(import.meta.dir, ".."),
]);
const own = await Pool.open("own", { directory, capacity: "16MiB", lifetime: "last-close", workers: 1 });
const connected = await Pool.connect("main", { directory });

afterAll(async () => {
  await Promise.all([own.close(), connected.close()]);
  await server[Symbol.asyncDispose]();
  stores[Symbol.dispose]();
});

const PROBES = ["onModuleInit", "beforeApplicationShutdown", "asymmetricMatch", "$$typeof", "__v_isRef", "toJSON"];
const found = (handle: object, names: string[]) => names.filter(name => Reflect.get(handle, name) || name in handle);

describe.each([
  ["its own pool", own],
  ["a server", connected],
])("the handle of an actor in %s", (_, pool) => {
  test("has the actor's methods and no others, also after a lookup and in a task", async () => {
    await using created = await Plain.create({ pool, name: "plain" });
    for (const handle of [created, await Plain.lookup("plain", { pool }), created.with({ timeout: "1h" })]) {
      expect(found(handle, [...PROBES, "subscribe", "length", "nodeType"])).toEqual([]);
      expect(["field", "inherited", "call"].every(name => name in handle)).toBe(true);
      const results = await Promise.all([handle.load(), handle.late(), handle.field(), handle.inherited()]);
      expect([...results, await handle.onModuleDestroy()]).toEqual([undefined, "late", "field", "inherited", "hook"]);
    }
    expect(await pool.run(typesOf, created, ["field", "subscribe"])).toEqual(["function", "undefined"]);
  }, 60_000);

  test("calls methods whose names only show at run time", async () => {
    await using extensible = await Extensible.create({ pool });
    await using forwarding = await Forwarding.create({ pool });
    const call = (handle: object, name: string) => Reflect.get(handle, name)();
    const results = [extensible.load("plugin"), call(extensible, "plugin"), call(forwarding, "any")];
    expect(await Promise.all(results)).toEqual([undefined, "plugin", "any"]);
    await using patched = await Patched.create({ pool });
    await patched.load("patch");
    expect(await call(patched, "patch")).toBe("patch");
    expect([...found(extensible, PROBES), ...found(forwarding, PROBES)]).toEqual([]);
  }, 60_000);
});

test("a handle is an ordinary object to matchers and loggers, and keeps the marks that they set", async () => {
  await using handle = await Plain.create({ pool: own });
  expect({ a: 1 }).not.toEqual(handle);
  expect(() => expect(handle as unknown).toBeNull()).toThrow("Received");
  expect([handle.toString(), handle.valueOf() === handle]).toEqual(["[object Object]", true]);
  expect(inspect(handle)).toContain(handle.constructor.name);
  Object.defineProperty(handle, "__v_skip", { value: true });
  expect(Reflect.get(handle, "__v_skip")).toBe(true);
}, 60_000);
