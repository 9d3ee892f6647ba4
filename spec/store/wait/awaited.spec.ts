import { expect, spyOn, test } from "bun:test";
import { scaled } from "../../support/long.ts";
import { pauseOutsideLock } from "../../support/pause.ts";
import { HANG_MS, until } from "../../support/until.ts";
import { cleanUpAfterEach, directory, freshStore } from "../fresh.ts";
import { type Body, startProcess, startWorker } from "../process.ts";

cleanUpAfterEach();

test("an awaited object stays until the get reads it, even if puts in the same tick fill the store", async () => {
  const store = freshStore({ capacity: "16MiB" });
  for (const bytes of [10, 100_000, 5_000_000]) {
    const later = [store.get<Uint8Array>("b"), store.get<Uint8Array>(["b"]), store.wait(["b"])] as const;
    store.put(new Uint8Array(bytes).fill(7), { name: "b", pin: false });
    Bun.gc(true);
    for (let i = 0; i < 100; i++)
      store.put(new Uint8Array(400_000), { name: `other/${i % 50}`, replace: true, pin: false });
    expect((await later[0])[bytes - 1]).toBe(7);
    expect((await later[1])[0]![0]).toBe(7);
    expect((await later[2]).ready).toEqual(["b"]);
    store.free("b");
  }
  store.check();
});

test("a get returns the newest version if the object is replaced, and keeps waiting if it is freed", async () => {
  const store = freshStore({ capacity: "16MiB" });
  const later = store.get("b");
  for (let i = 0; i < 5; i++) store.put(i, { name: "b", replace: true, pin: false });
  Bun.gc(true);
  for (let i = 0; i < 100; i++) store.put(new Uint8Array(400_000), { pin: false });
  expect(await later).toBe(4);
  store.free("b");
  const again = store.get("b");
  store.put(1, { name: "b", pin: false });
  store.free("b");
  await Bun.sleep(20);
  store.put(2, { name: "b", pin: false });
  Bun.gc(true);
  for (let i = 0; i < 100; i++) store.put(new Uint8Array(400_000), { pin: false });
  expect(await again).toBe(2);
});

test("an object is not kept for long on behalf of a waiter that is stopped or dead", async () => {
  const wait: Body<[string, string]> = async ({ plasmid, say }, name, directory) => {
    const store = plasmid.Store.open(name, { directory, mustExist: true });
    const later = store.get("b");
    say("waits");
    await later;
  };
  for (const signal of ["SIGSTOP", "SIGKILL"] as const) {
    const store = freshStore({ capacity: "4MiB", fullTimeout: 10_000 });
    const child = startProcess(wait, store.name, directory);
    await child.line();
    if (signal === "SIGSTOP") pauseOutsideLock(child.pid, store);
    else child.signal(signal);
    store.put(new Uint8Array(1_500_000), { name: "b", pin: false });
    Bun.gc(true);
    // This put needs the space of "b". At most half of the store is kept for waiters, and only for a limited time.
    expect(store.put(new Uint8Array(3_000_000))).toBeDefined();
    expect(store.peek("b")).toBeUndefined();
    await child.kill();
  }
}, 30_000);

test("no waiter in another process or thread misses an object that is evicted right after its put", async () => {
  const consume: Body<[string, string, number]> = async ({ plasmid, say }, name, directory, rounds) => {
    const store = plasmid.Store.open(name, { directory, mustExist: true });
    for (let i = 0; i < rounds; i++) {
      const later = store.get<number>(`item/${i}`, { timeout: 20_000 });
      say("waits");
      say(String(await later));
    }
  };
  const rounds = scaled(12, 50);
  const store = freshStore({ capacity: "4MiB" });
  const children = [1, 2].map(() => startProcess(consume, store.name, directory, rounds));
  const workers = [1, 2].map(() => startWorker(consume, store.name, directory, rounds));
  const next = () => Promise.all([...children.map(child => child.line()), ...workers.map(worker => worker.next())]);
  for (let i = 0; i < rounds; i++) {
    expect(await next()).toEqual(Array(4).fill("waits"));
    store.put(i, { name: `item/${i}`, pin: false });
    Bun.gc(true);
    for (let k = 0; k < 8; k++) store.put(new Uint8Array(1_000_000), { pin: false });
    expect(await next()).toEqual(Array(4).fill(String(i)));
  }
  for (const worker of workers) await worker.end();
  store.check();
}, 60_000);

test("a get of a long list reads the last name as soon as it is bound, before the object is evicted", async () => {
  const store = freshStore({ capacity: "4MiB" });
  const names = Array.from({ length: 1100 }, (_, i) => `item/${i}`);
  const later = store.get<number>(names, { timeout: HANG_MS });
  using polls = spyOn(store.internals.waits, "poll");
  store.put(1099, { name: names[1099]!, pin: false })[Symbol.dispose]();
  await until(() => polls.mock.calls.length > 0);
  for (let i = 0; i < 10; i++) store.put(new Uint8Array(1_000_000), { pin: false })[Symbol.dispose]();
  for (let i = 0; i < 1099; i++) store.put(i, { name: names[i]!, pin: true });
  expect(await later).toEqual(names.map((_, i) => i));
});
