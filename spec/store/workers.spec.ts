import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { scaled } from "../support/long.ts";
import { cleanUpAfterEach, directory, freshStore, repetitions } from "./fresh.ts";
import { startWorker } from "./process.ts";

cleanUpAfterEach();

test("several Workers and this thread can use one store concurrently", async () => {
  const store = freshStore({ capacity: "32MiB" });
  const workers = Array.from({ length: 4 }, (_, id) =>
    startWorker(
      async ({ plasmid, say, hear }, name, directory, id, puts) => {
        const store = plasmid.Store.open(name, { directory, mustExist: true });
        const mine = Array.from({ length: 50 }, (_, i) => store.put(new Float64Array(5000).fill(id * 100 + i)));
        store.put(mine, { name: `worker/${id}`, pin: true });
        let sum = 0;
        for (let other = 0; other < 4; other++) {
          const refs = await store.get<typeof mine>(`worker/${other}`, { timeout: 20_000 });
          for (const array of await store.get(refs)) sum += array[4999]!;
        }
        for (let i = 0; i < puts; i++) if (store.peek(store.put(i)) !== i) throw new Error("wrong");
        say(sum);
        await hear();
        store.close();
        say("closed");
      },
      store.name,
      directory,
      id,
      repetitions(scaled(4000, 20_000)),
    ),
  );
  const expected = [0, 1, 2, 3]
    .flatMap(id => Array.from({ length: 50 }, (_, i) => id * 100 + i))
    .reduce((a, b) => a + b);
  for (const worker of workers) expect(await worker.next<number>()).toBe(expected);
  expect(store.stats().clients).toBe(1);
  store.check();
  // One closes its store. The stores of the others continue to work.
  workers[0]!.send("close");
  expect(await workers[0]!.next<string>()).toBe("closed");
  expect((store.peek("worker/0") as unknown[]).length).toBe(50);
  for (const worker of workers) await worker.end();
  expect((store.peek("worker/3") as unknown[]).length).toBe(50);
  expect(store.stats().clients).toBe(1);
  store.check();
}, 60_000);

test("the handles of a Worker are released with the Worker, and those of this thread stay", async () => {
  const store = freshStore();
  const mine = store.put("mine");
  const worker = startWorker(
    async ({ plasmid, say, hear }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      const refs = store.putMany(Array.from({ length: 300 }, (_, i) => i));
      say(refs.length);
      await hear();
      say(refs.length);
    },
    store.name,
    directory,
  );
  await worker.next();
  expect(store.stats().handles).toBeGreaterThanOrEqual(301);
  await worker.end();
  expect(store.stats().handles).toBe(1);
  expect(
    store
      .objects()
      .map(({ ref }) => ref)
      .toArray(),
  ).toEqual([String(mine)]);
  expect(store.peek(mine)).toBe("mine");
  store.check();
});

test("a ref can be sent to a Worker as a string", async () => {
  const store = freshStore();
  const worker = startWorker(
    async ({ plasmid, say, hear }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      const ref = plasmid.ObjectRef.parse<{ rows: Float64Array }>(await hear());
      say((await store.get(ref)).rows[1]);
      store.unpin(ref);
      store.close();
    },
    store.name,
    directory,
  );
  worker.send(store.put({ rows: new Float64Array(50_000).fill(6) }).export());
  expect(await worker.next<number>()).toBe(6);
  await worker.end();
  store.check();
});

test("a Worker can be terminated while it blocks, and its descriptors and handles are released", async () => {
  const store = freshStore({ capacity: "2MiB" });
  const draft = store.allocate(Uint8Array, 100, { name: "draft" });
  const full = store.put(new Uint8Array(1_500_000));
  const open = () => ({ files: readdirSync("/proc/self/fd").length, handles: store.stats().handles });
  // The first Worker of a process opens descriptors that stay.
  await startWorker(({ say }) => say(1)).end();
  const before = open();
  for (const what of ["name", "ref", "list", "room"]) {
    const worker = startWorker(
      async ({ plasmid, say }, name, directory, draft, what) => {
        const timeoutMs = 3_600_000;
        const store = plasmid.Store.open(name, { directory, mustExist: true, fullTimeout: timeoutMs });
        const ref = store.put(what);
        say(1);
        if (what === "name") store.getSync("never", { timeout: timeoutMs });
        if (what === "ref") store.getSync(plasmid.ObjectRef.parse(draft), { timeout: timeoutMs });
        if (what === "list") store.getSync([ref, "never"], { timeout: timeoutMs });
        if (what === "room") store.put(new Uint8Array(1_000_000));
      },
      store.name,
      directory,
      draft.ref.toString(),
      what,
    );
    await worker.next();
    await Bun.sleep(30);
    await worker.end();
    while (open().files > before.files || open().handles > before.handles + 1) await Bun.sleep(5);
  }
  expect(store.contains(full)).toBe(true);
  store.check();
}, 30_000);
