import { describe, expect, test } from "bun:test";
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { processKey } from "../../src/base/system/process-id.ts";
import { Cache } from "../../src/cache/index.ts";
import { Store } from "../../src/index.ts";
import { listLocks } from "../../src/sync/index.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { isAllowed, OWN_PIDS, OWN_PIDS_WITHOUT_PROC, startProgram } from "./container.ts";

/** Runs the CLI as pid 1 of yet another namespace. */
async function plasmid(directory: string, ...args: string[]): Promise<string> {
  return await Bun.$`${OWN_PIDS} ${process.execPath} ${join(root, "src/cli/main.ts")} ${args} --directory ${directory}`.text();
}

describe.skipIf(!isAllowed(OWN_PIDS))("processes that are each pid 1 of their namespace", () => {
  test("are told apart as holders, creators, lock owners and sources of events", async () => {
    using folder = new TestFolder();
    using store = Store.open("main", { directory: folder.path, capacity: "16MiB" });
    await using events = store.subscribe({ kinds: ["seal", "death"], existing: false });
    await using a = startProgram(OWN_PIDS, folder.path);
    await using b = startProgram(OWN_PIDS, folder.path);
    await a.call("put", "rows");
    await b.call("lease", "rows");
    const [idA, idB] = [a.id(), b.id()];
    const leases = store.holders("rows").filter(({ kind }) => kind === "lease");
    expect(leases).toEqual([{ ...idB, kind: "lease", count: 1 }]);
    expect(store.holders("rows")).toContainEqual({ ...idA, kind: "handle", count: 1 });
    const rows = [...store.objects()].find(({ name }) => name === "rows");
    expect(rows).toMatchObject({ creator: 1, creatorNamespace: idA.pidNamespace });

    // With call sites, a process replaces its own rows, and only those.
    const usage = await a.call("usage");
    expect(usage).toContainEqual(expect.objectContaining({ ...idB, kind: "lease" }));
    expect(usage.filter(({ site }) => site !== undefined).map(({ elsewhere }) => elsewhere)).toEqual([undefined]);

    await a.call("lock", 1000);
    expect(listLocks(store)[0]!.owners).toMatchObject([idA]);
    const owner = `process 1 in another pid namespace (${idA.pidNamespace}) holds it`;
    await expect(b.call("lock", 1)).rejects.toThrow(owner);
    await expect(a.call("lock", 1)).rejects.toThrow("process 1 (this one) holds it");
    await a.call("create", "draft");
    await expect(b.call("create", "draft")).rejects.toThrow("draft of process 1 in another pid namespace");

    const [holders, locks] = await Promise.all([
      plasmid(folder.path, "holders", "rows", "--store", "main"),
      plasmid(folder.path, "holders", "--store", "main"),
    ]);
    expect(holders).toMatch(new RegExp(`1 +view .*another pid namespace.*${idB.pidNamespace}`));
    expect(locks).toMatch(new RegExp(`1 +has .*another pid namespace.*${idA.pidNamespace}`));

    await b.kill();
    store.holders();
    const seen = [];
    for await (const event of events) {
      if (event.kind === "death" || (event.kind === "seal" && event.name === "rows")) seen.push(event);
      if (event.kind === "death") break;
    }
    expect(seen).toMatchObject([idA, idB]);
  });

  test("have separate cache statistics, which are listed only while they run", async () => {
    using folder = new TestFolder();
    using cache = Cache.open("pages", { directory: folder.path, capacity: "4MiB" });
    await using a = startProgram(OWN_PIDS, folder.path);
    await using b = startProgram(OWN_PIDS, folder.path);
    cache.get("missing");
    for (const program of [a, a, b, b, b]) await program.call("get", "missing");
    const [idA, idB] = [a.id(), b.id()];
    const misses = () => Object.fromEntries([...cache.stats().processes].map(([key, row]) => [key, row.misses]));
    expect(misses()).toEqual({ [process.pid]: 1, [processKey(idA)]: 2, [processKey(idB)]: 3 });
    expect(cache.stats().processes.get(processKey(idB))).toMatchObject(idB);
    expect(new Map(await a.call("cacheProcesses")).get(1)!.misses).toBe(2);
    expect(await plasmid(folder.path, "top", "--cache")).toContain(`1 in another pid namespace (${idB.pidNamespace})`);

    await b.kill();
    expect(misses()).toEqual({ [process.pid]: 1, [processKey(idA)]: 2 });
    expect(cache.stats().total.misses).toBe(6);
  });

  test("are not mistaken for a server that is pid 1 too", async () => {
    using folder = new TestFolder();
    await using server = await ServeProcess.start(folder.path, ["--capacity", "16MiB"], {}, OWN_PIDS);
    await using a = startProgram(OWN_PIDS, folder.path);
    await using b = startProgram(OWN_PIDS, folder.path);
    await a.call("waitFor", "later");
    await b.call("put", "rows");
    const json = async (path: string) => (await server.fetch(`/v1/stores/main/${path}`)).json();
    const { processes } = (await json("processes")) as { processes: object[] };
    expect(processes).toHaveLength(3);
    for (const expected of [
      { pid: 1, isServer: true, command: expect.stringContaining("serve") },
      { ...a.id(), isServer: false, command: null, waitsFor: ["object"] },
      { ...b.id(), isServer: false, command: null, waitsFor: [] },
    ])
      expect(processes).toContainEqual(expect.objectContaining(expected));
    expect(await json("preview?name=rows")).toMatchObject({ object: { creatorNamespace: b.id().pidNamespace } });

    const socket = ["--socket", join(folder.path, "second.sock")];
    await using second = await ServeProcess.start(folder.path, socket, {}, OWN_PIDS);
    expect(second.log).toContain("already has a server: process 1 in another pid namespace");
  });

  test("are not looked up in a /proc that belongs to the machine", async () => {
    using folder = new TestFolder();
    await using server = await ServeProcess.start(folder.path, ["--capacity", "16MiB"], {}, OWN_PIDS_WITHOUT_PROC);
    const response = await server.fetch("/v1/stores/main/processes");
    expect(await response.json()).toMatchObject({ processes: [{ pid: 1, isServer: true, command: null }] });
  });

  test("keep the task bundles of a process whose pid they cannot see", async () => {
    using folder = new TestFolder();
    const env = { TMPDIR: join(folder.path, "tmp") };
    mkdirSync(env.TMPDIR);
    await using inside = startProgram(OWN_PIDS, folder.path, env);
    await using outside = startProgram([], folder.path, env);
    const bundles = await outside.call("saveBundle");
    await inside.call("saveBundle");
    expect(existsSync(bundles)).toBe(true);

    await outside[Symbol.asyncDispose]();
    await using next = startProgram([], folder.path, env);
    await next.call("saveBundle");
    expect(existsSync(bundles)).toBe(false);
  });
});
