import { expect, test } from "bun:test";
import { Counter, Lock, listLocks, Semaphore } from "../../src/sync/index.ts";
import { output, run } from "../cli/plasmid.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { startActor } from "./actor.ts";

cleanUpAfterEach();

test("owners and waiters of locks are listed in order, without dead processes", async () => {
  const store = freshStore();
  expect(listLocks(store)).toEqual([]);
  await using owner = await startActor(store);
  await using waiter = await startActor(store);
  await owner.ask("acquire", "job");
  const waiting = waiter.ask("acquire", "job");
  const gpu = new Semaphore(store, "gpu", { permits: 3 });
  using _ = gpu.tryAcquire({ permits: 2 });
  Lock.tryAcquire(store, "free")!.release();
  while (listLocks(store)[0]!.waiters.length === 0) await Bun.sleep(1);

  const ms = expect.any(Number);
  const [first, second, ...others] = listLocks(store);
  expect(others).toEqual([]);
  expect(first).toEqual({
    kind: "lock",
    name: "job",
    owners: [{ pid: owner.pid, permits: 1, ms }],
    waiters: [{ pid: waiter.pid, permits: 1, ms }],
  });
  expect(second).toEqual({
    kind: "semaphore",
    name: "gpu",
    owners: [{ pid: process.pid, permits: 2, ms }],
    waiters: [],
  });

  const at = ["--store", store.name, "--directory", directory];
  const shown = (await output(["holders", ...at])).split("\n");
  expect(shown[0]).toBe("lock job");
  expect(shown[1]).toMatch(new RegExp(`^ *${owner.pid} {2}has +[0-9]+ s {2}.*(bun|node)`));
  expect(shown[2]).toMatch(new RegExp(`^ *${waiter.pid} {2}waits +[0-9]+ s {2}.*(bun|node)`));
  expect(shown[4]).toMatch(new RegExp(`^ *${process.pid} {2}has 2 +[0-9]+ s`));
  expect(JSON.parse((await output(["holders", "--json", ...at])).split("\n")[0]!)).toMatchObject({ name: "job" });

  await owner.kill();
  await waiting;
  expect(listLocks(store)[0]).toMatchObject({ owners: [{ pid: waiter.pid }], waiters: [] });
});

test("lists of objects, events and commands show the kind and name of a structure", async () => {
  const store = freshStore();
  const events = store.subscribe({ kinds: ["seal"] });
  new Counter(store, "hits\u{1f600}").add();
  store.put("value", { name: "value", pin: true });
  const structure = { kind: "counter", name: "hits\u{1f600}" } as const;
  const infos = [...store.objects()].filter(({ state }) => state === "sealed");
  expect(infos.map(({ name, structure }) => ({ name, structure }))).toEqual([
    { name: undefined, structure },
    { name: "value", structure: undefined },
  ]);
  expect((await events.next()).value).toMatchObject({ name: undefined, structure });
  expect((await events.next()).value).toMatchObject({ name: "value", structure: undefined });

  const at = ["--store", store.name, "--directory", directory];
  expect(await output(["ls", ...at])).toContain("counter hits\u{1f600}\n");
  expect(await output(["holders", ...at])).toBe("no locks are held or awaited\n");
  const other = freshStore();
  const copied = await run(["cp", infos[0]!.ref, "--to", other.name, ...at]);
  expect(copied).toMatchObject({ code: 1, err: expect.stringContaining("counter hits") });

  // A saved file contains the objects and counters, but no locks.
  using _ = await Lock.acquire(store, "held");
  const file = `${directory}/saved`;
  expect(await run(["save", store.name, file, "--directory", directory])).toMatchObject({ code: 0 });
  expect(await run(["load", file, `${store.name}-loaded`, "--directory", directory])).toMatchObject({ code: 0 });
  const loaded = freshStore({ mustExist: true, capacity: undefined }, `${store.name}-loaded`);
  expect(
    [...loaded.objects()].map(({ name, structure }) => name ?? `${structure?.kind} ${structure?.name}`).sort(),
  ).toEqual([
    "counter hits\u{1f600}",
    // The loader's own lock and its records of the saved store's id and name.
    "lock plasmid load channels and counters",
    "snapshot loaded other",
    expect.stringMatching(/^snapshot origin /),
    expect.stringMatching(/^snapshot origin /),
    "value",
  ]);
});
