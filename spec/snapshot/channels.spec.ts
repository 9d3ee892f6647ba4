import { expect, spyOn, test } from "bun:test";
import { join } from "node:path";
import { Channel, type Job, listChannels } from "../../src/channel/index.ts";
import { SharedMap } from "../../src/collections/index.ts";
import { type ObjectRef, type Store, StoreFullError } from "../../src/index.ts";
import { useClock } from "../../src/runtime/time/clock.ts";
import { realClock } from "../../src/runtime/time/real-clock.ts";
import { SaveFileError } from "../../src/snapshot/format/save-format.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { type ChannelRecord, checkRecord, INLINE_BYTES } from "../../src/snapshot/records.ts";
import { StructureLoader, structureRecords } from "../../src/snapshot/structures.ts";
import { openMessages } from "../../src/store/store.ts";
import { StructureKind } from "../../src/store/structure-name.ts";
import { Counter } from "../../src/sync/index.ts";
import { advanceClock, HOUR } from "../channel/clock.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { type Body, startProcess } from "../store/process.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { rebooted, snapshotPath } from "./support.ts";

cleanUpAfterEach();

const SOURCE = join(import.meta.dir, "..", "..", "src");

const numbers = (count: number) => Array.from({ length: count }, (_, i) => i);

async function messagesIn(store: Store, name: string) {
  using channel = Channel.open(store, name);
  return await channel.peek({ limit: Infinity });
}

const valuesIn = async (store: Store, name: string) => (await messagesIn(store, name)).map(({ value }) => value);

/** Saves a store, and loads it into a new one after `before` has run there. */
async function restored(store: Store, before?: (next: Store) => unknown): Promise<Store> {
  using path = snapshotPath();
  await save(store, path.file);
  const next = freshStore();
  await before?.(next);
  await load(next, path.file, { once: true });
  next.check();
  return next;
}

test("queued, running, delayed and dead messages keep their order, attempts, delays and failures", async () => {
  const store = freshStore();
  using jobs = Channel.open(store, "jobs", { capacity: 9, overflow: "error" });
  await jobs.sendMany(["dead", "dropped", "retried", "running", "last attempt", "ready"]);
  await jobs.send("later", { delay: "3h" });
  await jobs.send("due", { delay: "1h" });
  const take = async (loop: AsyncIterator<Job>) => (await loop.next()).value as Job;
  await using once = jobs.leased({ maxAttempts: 1, deadLetter: "failed" });
  await using dropping = jobs.leased({ maxAttempts: 1 });
  await using plain = jobs.leased();
  (await take(once)).retry({ error: new TypeError("no") });
  (await take(dropping)).retry();
  (await take(plain)).retry({ delay: "6h" });
  await take(plain);
  await take(once);
  advanceClock(store, "jobs", 2 * HOUR);
  Channel.open(store, "news", { mode: "fanout" });
  Channel.open(store, "done").end();

  const next = await restored(store);
  // Only the load's two locks may still be open.
  expect(next.stats().leases).toBeLessThanOrEqual(2);
  expect(listChannels(next)).toMatchObject([
    { name: "done", ended: true },
    { name: "failed", ready: 1, ended: false },
    { name: "jobs", capacity: 9, overflow: "error", ready: 4, running: 0, delayed: 2, dropped: 1, ended: false },
    { name: "news", mode: "fanout" },
  ]);
  expect((await messagesIn(next, "jobs")).map(m => [m.value, m.attempts, Math.round(m.delayMs / HOUR)])).toEqual([
    ["running", 1, 0],
    ["last attempt", 0, 0],
    ["ready", 0, 0],
    ["due", 0, 0],
    ["later", 0, 1],
    ["retried", 1, 4],
  ]);
  const [[before], [after]] = [await messagesIn(store, "failed"), await messagesIn(next, "failed")];
  expect([after!.value, after!.failure!.error, after!.failure]).toEqual(["dead", "TypeError: no", before!.failure]);
  expect(await Channel.open(next, "failed").requeue()).toEqual({ requeued: 1, left: 0 });
});

test("large messages, refs and collections survive, and are freed once they are received", async () => {
  const store = freshStore();
  using jobs = Channel.open(store, "jobs");
  const named = store.put("named", { name: "named", pin: true });
  const map = SharedMap.from(numbers(5000).map(i => [i, `value ${i}`] as const));
  const values = [1, new Float64Array(100_000).fill(2), "x".repeat(20_000), 4];
  await jobs.sendMany([...values, { map }, { named, own: store.put("own") }]);
  jobs.end();
  const next = await restored(store);
  const received = await Array.fromAsync(Channel.open(next, "jobs"));
  const [{ map: loaded }, refs] = received.splice(4) as [{ map: typeof map }, Record<string, ObjectRef>];
  expect<unknown>([received, loaded.get(4999)]).toEqual([values, "value 4999"]);
  expect([String(refs.named), next.peek(refs.own!)]).toEqual([String(next.find("named")), "own"]);
  expect([...next.objects()].filter(({ state, bytes }) => state === "sealed" && bytes > 100_000)).toEqual([]);
});

test("a full channel of small messages needs few objects, and a full store can be saved", async () => {
  const store = freshStore({ capacity: "2MiB", fullTimeout: 0 });
  await Channel.open(store, "jobs", { capacity: 3000 }).sendMany(numbers(3000));
  new Counter(store, "served").add(-(2n ** 63n));
  for (const bytes of [100_000, 1000, 1]) {
    expect(() => {
      for (;;) store.put(new Uint8Array(bytes), { pin: true });
    }).toThrow(StoreFullError);
  }
  const next = await restored(store);
  expect([await valuesIn(next, "jobs"), new Counter(next, "served").value]).toEqual([numbers(3000), -(2n ** 63n)]);
  expect([...next.objects()].filter(({ contained }) => contained > 0).length).toBeLessThan(50);
});

test("records have a limited size, and a message that is stored as an object gets its own record", async () => {
  const store = freshStore();
  using raw = openMessages(store.name, { directory });
  const sizesFor = async (values: unknown[]) => {
    using jobs = Channel.open(store, "jobs");
    await jobs.sendMany(values);
    const records = [...structureRecords(raw).before].filter(record => record !== undefined);
    jobs.purge();
    return records.map(({ fields }) => (fields as unknown as ChannelRecord).messages.length);
  };
  const large = "x".repeat(INLINE_BYTES + 1);
  expect(await sizesFor([large, 1, 2, large, large, 3])).toEqual([1, 2, 1, 1, 1]);
  expect(await sizesFor(numbers(600))).toEqual([256, 256, 88]);
  expect(await sizesFor(Array(20).fill("x".repeat(16_000)))).toEqual([17, 3]);
});

/** Loads records as `load` would, without a file. */
async function restoreRecords(records: Record<string, unknown>[], into: Store): Promise<void> {
  using raw = openMessages(into.name, { directory });
  using restorer = new StructureLoader(raw, { store: into.name, capacity: 0, maxObjects: 0, origin: "other" });
  for (const [i, fields] of records.entries()) {
    checkRecord(fields);
    await restorer.restore({ fields }, i + 1);
  }
}

test("the time since the save shortens delays and adds to ages", async () => {
  const at = Date.now() - 2 * HOUR;
  const sent = Math.floor(at / 1000);
  const messages = [1, 3, 3].map((hours, i) => ({ value: Uint8Array.of(i), sent, delay: hours * HOUR }));
  const record = { type: "channel", name: "jobs", save: 1, options: {}, at, dropped: 0, first: 1, total: 3, messages };
  const store = freshStore();
  await restoreRecords([record], store);
  const hours = (ms: number) => Math.round(ms / HOUR);
  expect((await messagesIn(store, "jobs")).map(m => [m.value, m.state, hours(m.delayMs), hours(m.ageMs)])).toEqual([
    [0, "ready", 0, 2],
    [1, "delayed", 1, 2],
    [2, "delayed", 1, 2],
  ]);
  const counter = { type: "counter", name: "served", save: 1, value: "1" };
  const damaged = [
    ...[
      { total: 2 },
      { first: 0 },
      { name: "" },
      { options: { capacity: 0 } },
      { at: -1 },
      { dropped: -1 },
      ...[
        { value: "text" },
        { value: new Uint8Array(INLINE_BYTES + 1) },
        { failure: new Uint8Array(0) },
        { failure: new Uint8Array(2 ** 16) },
        { sent: -1 },
        { sent: 2 ** 32 },
        { attempts: -1 },
        { attempts: 2 ** 31 },
        { delay: -1 },
      ].map(change => ({ messages: [{ sent, ...change }] })),
    ].map(change => ({ ...record, ...change })),
    ...[{ value: "x" }, { value: String(2n ** 63n) }, { save: 0 }, { type: "lock" }].map(change => ({
      ...counter,
      ...change,
    })),
  ];
  for (const fields of damaged) expect(() => checkRecord(fields)).toThrow(SaveFileError);
});

test("whatever happens between the steps of a save, each message that stays in the channels is saved once", async () => {
  const store = freshStore();
  using raw = openMessages(store.name, { directory });
  const acts = fc.constantFrom("fail", "fail", "requeue", "requeue", "delay", "due", "replace", "none");
  const run = async (steps: string[]) => {
    // The dead-letter channel does not exist until the first failure.
    using jobs = Channel.open<number>(store, "jobs", { capacity: 6 });
    await jobs.sendMany(numbers(6));
    const staying = new Set(numbers(6));
    let sent = 6;
    const act = async (step: string | undefined) => {
      if (step === "due") advanceClock(store, "jobs", 2 * HOUR);
      if (step === "requeue") {
        using failed = Channel.open(store, "failed");
        await failed.requeue({ limit: 2 });
      }
      if (!(step === "fail" || step === "delay" || step === "replace") || jobs.info().ready === 0) return;
      const { attempts } = (await jobs.peek({ limit: 1 }))[0]!;
      await using loop = jobs.leased(step === "fail" ? { maxAttempts: attempts + 1, deadLetter: "failed" } : {});
      const job = (await loop.next()).value!;
      if (step === "delay") job.retry({ delay: "1h" });
      else if (step === "replace" && job.done() && jobs.trySend(sent++)) staying.delete(job.value);
      else job.retry();
    };
    const records: Record<string, unknown>[] = [];
    for (const record of structureRecords(raw).before) {
      if (record !== undefined) records.push(record.fields);
      for (const step of steps.splice(0, 2)) await act(step);
    }
    using next = freshStore({ capacity: "1MiB" });
    await restoreRecords(records, next);
    const found = [...(await valuesIn(next, "jobs")), ...(await valuesIn(next, "failed"))] as number[];
    expect([found.length, listChannels(next).length]).toEqual([new Set(found).size, 2]);
    expect(found).toEqual(expect.arrayContaining([...staying]));
    for (const { failure } of await messagesIn(next, "failed")) expect(failure?.source).toBe("jobs");
  };
  const property = fc.property(fc.array(acts, { minLength: 40, maxLength: 40 }), run);
  const reset = () => {
    for (const name of ["jobs", "failed"]) Channel.destroy(store, name);
  };
  await fc.assert(property, { numRuns: scaled(10, 200), plugins: [fc.afterEach(reset)] });
});

/** Fails and requeues all jobs, forever. */
const churn: Body<[string, string, string]> = async ({ plasmid, say }, source, directory, name) => {
  const { Channel } = (await import(`${source}/channel/index.ts`)) as typeof import("../../src/channel/index.ts");
  const store = plasmid.Store.open(name, { directory, mustExist: true });
  const [jobs, failed] = [Channel.open(store, "jobs"), Channel.open(store, "failed")];
  let count = 0;
  for await (const job of jobs.leased({ maxAttempts: 2, deadLetter: "failed" })) {
    job.retry({ delay: count % 3 });
    if (++count % 20 === 0) await failed.requeue();
    if (count === 100) say("running");
  }
};

test("a save during traffic has every message exactly once", async () => {
  const store = freshStore();
  const count = 2500;
  Channel.open(store, "failed", { capacity: count });
  const values = numbers(count).map(i => (i % 100 === 0 ? [i, new Uint8Array(40_000)] : [i]));
  await Channel.open(store, "jobs", { capacity: count }).sendMany(values);
  const worker = startProcess(churn, SOURCE, directory, store.name);
  expect(await worker.line()).toBe("running");
  for (let round = 0; round < scaled(1, 20); round++) {
    using next = await restored(store);
    const found = [...(await valuesIn(next, "jobs")), ...(await valuesIn(next, "failed"))] as number[][];
    expect(found.map(([i]) => i!).sort((a, b) => a - b)).toEqual(numbers(count));
  }
  await worker.kill();
}, 60_000);

test("saved messages and counts are added to newer ones, and a channel in use is not ended", async () => {
  const store = freshStore();
  using jobs = Channel.open(store, "jobs", { capacity: 2000 });
  await jobs.sendMany(numbers(2000).slice(1));
  jobs.end();
  new Counter(store, "served").add(40);
  const next = await restored(store, async next => {
    await Channel.open(next, "jobs").send(0);
    new Counter(next, "served").add(2);
  });
  expect([await valuesIn(next, "jobs"), new Counter(next, "served").value]).toEqual([numbers(2000), 42n]);
  expect(listChannels(next)).toMatchObject([{ capacity: 2000, ended: false }]);
});

test("options that are passed after the load override the saved options of a channel", async () => {
  const store = freshStore();
  await Channel.open(store, "jobs", { capacity: 8, overflow: "error" }).sendMany(numbers(3));
  const next = await restored(store);
  using jobs = Channel.open(next, "jobs", { capacity: 2000 });
  expect(jobs.options).toEqual({ capacity: 2000, mode: "queue", overflow: "error" });
  expect(await valuesIn(next, "jobs")).toEqual(numbers(3));
});

test("a restored dead-letter channel keeps all of its failures when it grows", async () => {
  const store = freshStore();
  using jobs = Channel.open(store, "jobs", { capacity: 1100 });
  Channel.open(store, "failed", { capacity: 1100 });
  await jobs.sendMany(numbers(1100));
  jobs.end();
  for await (const job of jobs.leased({ maxAttempts: 1, deadLetter: "failed" }))
    job.retry({ error: String(job.value) });
  const next = await restored(store);
  Channel.open(next, "failed", { capacity: 5000 });
  expect((await messagesIn(next, "failed")).map(({ failure }) => Number(failure?.error))).toEqual(numbers(1100));
});

test("messages that do not fit become dead letters in an overflow channel, and none is dropped", async () => {
  const store = freshStore();
  await Channel.open(store, "jobs").sendMany(numbers(600));
  using warn = spyOn(process, "emitWarning").mockImplementation(() => {});
  const next = await restored(store, next =>
    Channel.open(next, "jobs", { capacity: 300, overflow: "drop-oldest" }).send(-1),
  );
  const overflow = listChannels(next)[1]!.name;
  expect(warn.mock.calls.map(([text]) => text)).toEqual([expect.stringContaining(overflow)]);
  using jobs = Channel.open(next, "jobs");
  expect([await valuesIn(next, "jobs"), jobs.purge()]).toEqual([[-1, ...numbers(299)], 300]);
  expect(await Channel.open(next, overflow).requeue()).toEqual({ requeued: 300, left: 1 });
  expect([await valuesIn(next, "jobs"), jobs.dropped]).toEqual([numbers(599).slice(299), 0]);
});

test("a load into a full channel waits for an active receiver to free space", async () => {
  const store = freshStore();
  using jobs = Channel.open(store, "jobs");
  await jobs.sendMany(numbers(5));
  jobs.end();
  let received: Promise<unknown[]> | undefined;
  await restored(store, next => {
    received = Array.fromAsync(Channel.open(next, "jobs", { capacity: 2 }));
  });
  expect(await received).toEqual(numbers(5));
});

test("a load stops waiting for a full channel's stalled receiver after a time limit, or when aborted", async () => {
  using path = snapshotPath();
  const [store, next] = [freshStore(), freshStore()];
  await Channel.open(store, "jobs").sendMany(numbers(5));
  await save(store, path.file);
  using jobs = Channel.open(next, "jobs", { capacity: 2 });
  await jobs.send(-1);
  await using stuck = jobs.leased();
  await stuck.next();
  using _warn = spyOn(process, "emitWarning").mockImplementation(() => {});
  // Each timer takes a second, so the waits are counted in polls.
  const loadWithin = async (seconds: number) => {
    const controller = new AbortController();
    let elapsedMs = 0;
    const start = realClock.now();
    using _ = useClock({
      ...realClock,
      now: () => start + elapsedMs,
      startTimeout(work, ms) {
        elapsedMs += 1000;
        if (elapsedMs >= seconds * 1000) controller.abort();
        return realClock.startTimeout(work, ms);
      },
    });
    return await load(next, path.file, { once: true, signal: controller.signal });
  };
  await expect(loadWithin(2)).rejects.toMatchObject({ code: "ERR_PLASMID_ABORTED" });
  expect(listChannels(next)).toHaveLength(1);
  await loadWithin(60);
  const overflow = listChannels(next)[1]!.name;
  expect([await valuesIn(next, "jobs"), await valuesIn(next, overflow)]).toEqual([
    [-1, 0],
    [1, 2, 3, 4],
  ]);
});

test("nothing is duplicated by repeated or concurrent loads, a later file of the same store, or the store's own file", async () => {
  using path = snapshotPath();
  const [store, next] = [freshStore(), freshStore()];
  await Channel.open(store, "jobs").sendMany(numbers(600));
  new Counter(store, "served").add(5);
  const stateOf = async (of: Store) => [await valuesIn(of, "jobs"), new Counter(of, "served").value];
  expect(await save(store, path.file)).toMatchObject({ objects: 0, counters: 1, messages: 600, skipped: 0 });
  await Promise.all([load(next, path.file), load(next, path.file), load(store, path.file)]);
  expect(await load(next, path.file)).not.toContainAnyKeys(["counters", "messages"]);
  await save(store, path.file);
  await load(next, path.file);
  for (const each of [store, next]) expect(await stateOf(each)).toEqual([numbers(600), 5n]);
  Channel.destroy(store, "jobs");
  store.internals.structures.destroy(StructureKind.counter, "served", () => {});
  expect(await load(store, path.file)).toMatchObject({ counters: 1, messages: 600 });
  expect(await stateOf(store)).toEqual([numbers(600), 5n]);
});

/** Loads a file, and kills itself right before or after the first effect of a kind, which is then not yet recorded. */
const dyingLoader: Body<[string, string, string, string, string, string]> = async (
  { plasmid, say },
  source,
  directory,
  name,
  file,
  when,
  effect,
) => {
  const { load } = (await import(`${source}/snapshot/index.ts`)) as typeof import("../../src/snapshot/index.ts");
  const store = plasmid.Store.open(name, { directory, mustExist: true });
  const { Channel } = (await import(`${source}/channel/index.ts`)) as typeof import("../../src/channel/index.ts");
  const die = () => {
    say("dies");
    process.kill(process.pid, "SIGKILL");
    Bun.sleepSync(3_600_000);
  };
  const jobs = Channel.open(store, "jobs");
  const { add } = Atomics;
  const { length } = jobs;
  if (effect === "count")
    Atomics.add = ((cell: BigInt64Array, at: number, value: bigint) => {
      if (when === "after") add(cell, at, value);
      die();
    }) as never;
  // A completed record is noted with this call.
  else
    Atomics.store = (
      store =>
      (...args: Parameters<typeof store>) =>
        jobs.length > length ? die() : store(...args)
    )(Atomics.store) as never;
  await load(store, file, { once: true });
};

test("a series of killed loaders adds each message and count once, while the store is in use", async () => {
  using path = snapshotPath();
  let store = freshStore();
  const values = numbers(600).map(i => (i === 256 ? { i, data: new Uint8Array(100_000) } : { i }));
  await Channel.open(store, "jobs").sendMany(values);
  new Counter(store, "served").add(1000);
  await save(store, path.file);
  store = rebooted(store);
  const received: unknown[] = [];
  const deaths = [
    ["after", "messages"],
    ["after", "messages"],
    ["before", "count"],
    ["after", "count"],
  ] as const;
  for (const [when, effect] of deaths) {
    const loader = startProcess(dyingLoader, SOURCE, directory, store.name, path.file, when, effect);
    expect(await loader.line()).toBe("dies");
    await loader.kill();
    received.push(...(await valuesIn(store, "jobs")));
    Channel.open(store, "jobs").purge();
    new Counter(store, "served").add();
  }
  await load(store, path.file, { once: true });
  expect([received, await valuesIn(store, "jobs"), new Counter(store, "served").value]).toEqual([values, [], 1004n]);
  store.check();
}, 60_000);
