import { expect, test } from "bun:test";
import {
  FreedError,
  type HolderSummary,
  ObjectNotFoundError,
  type ObjectRef,
  type Store,
  StoreFullError,
} from "../../../src/index.ts";
import { cleanUpAfterEach, collected, directory, freshStore, sameStore } from "../fresh.ts";
import { type Child, startProcess } from "../process.ts";

cleanUpAfterEach();

test("the holders of an object in this and in another process are listed", async () => {
  const store = freshStore();
  const ref = store.put(new Float64Array(10_000), { name: "held", pin: false });
  expect(store.holders("held")).toEqual([{ pid: process.pid, kind: "handle", count: 1 }]);
  store.pin(ref);
  store.pin(ref);
  store.put([ref], { name: "outer", pin: true });
  using lease = store.lease(ref);
  const child = startProcess(
    async ({ plasmid, say, hear }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      const lease = store.lease("held");
      const ref = store.find("held");
      say(lease.released || ref === undefined);
      await hear();
      lease.release();
      say(String(ref)); // keeps the ref from the collector until here
    },
    store.name,
    directory,
  );
  expect(await child.json<boolean>()).toBe(false);
  const holders = store.holders(ref);
  const of = (pid: number, kind: string) => holders.filter(row => row.pid === pid && row.kind === kind);
  expect(of(process.pid, "lease")).toEqual([{ pid: process.pid, kind: "lease", count: 1 }]);
  expect(of(process.pid, "handle").length).toBe(1);
  expect(of(child.pid, "lease")).toEqual([{ pid: child.pid, kind: "lease", count: 1 }]);
  expect(of(child.pid, "handle")).toEqual([{ pid: child.pid, kind: "handle", count: 1 }]);
  expect(of(0, "pin")).toEqual([{ pid: 0, kind: "pin", count: 2 }]);
  expect(of(0, "containment")).toEqual([{ pid: 0, kind: "containment", count: 1 }]);
  expect(holders.length).toBe(6);
  expect(lease.value.length).toBe(10_000);
});

test("the holders of a draft and a freed object are listed, and an unknown name is an error", () => {
  const store = freshStore();
  const draft = store.allocate(Uint8Array, 50_000, { name: "draft" });
  expect(store.holders(draft.ref)).toContainEqual({ pid: process.pid, kind: "draft", count: 1 });
  expect(store.holders(draft.ref).some(({ kind }) => kind === "lease")).toBe(false);
  draft.abort();
  expect(() => store.holders("nothing")).toThrow(ObjectNotFoundError);
  const other = sameStore(store);
  const ref = store.put(1);
  const text = ref.toString();
  store.free(ref);
  // A ref still keeps the entry.
  expect(store.holders(ref)).toEqual([{ pid: process.pid, kind: "handle", count: 1 }]);
  store.close();
  expect(() => other.holders(ref)).toThrow(FreedError);
  expect(text).toBe(ref.toString());
});

/** A process that has a ref to an object of 100,000 bytes. */
async function startHolder(store: Store): Promise<Child> {
  const child = startProcess(
    async ({ plasmid, say, hear }, name, directory) => {
      const store = plasmid.Store.open(name, { directory, mustExist: true });
      const ref = store.put(new Uint8Array(100_000));
      say("ready");
      await hear();
      store.unpin(ref);
    },
    store.name,
    directory,
  );
  await child.line();
  return child;
}

test("a process that was killed is no longer a holder", async () => {
  const store = freshStore();
  const child = await startHolder(store);
  expect(store.usage().some(({ pid }) => pid === child.pid)).toBe(true);
  await child.kill();
  expect(store.holders().some(({ pid }) => pid === child.pid)).toBe(false);
  expect(store.stats().clients).toBe(1);
});

test("usage() adds up objects and bytes by process and kind", async () => {
  // Creation times are whole seconds of a coarse clock.
  const earliest = Date.now() - 2000;
  const store = freshStore();
  const sum = (pid: number, kind: string) =>
    store.usage().find(row => row.pid === pid && row.kind === kind) ?? { count: 0, bytes: 0, oldestMs: 0 };
  const inner = store.put(new Uint8Array(40_000));
  store.put([inner], { pin: true });
  using lease = store.lease(inner);
  const draft = store.allocate(Uint8Array, 70_000);
  const child = await startHolder(store);
  expect(sum(process.pid, "lease")).toMatchObject({ count: 1, bytes: 40_960 });
  expect(sum(process.pid, "draft").bytes).toBeGreaterThanOrEqual(70_000);
  expect(sum(process.pid, "handle").count).toBeGreaterThanOrEqual(1);
  expect(sum(child.pid, "handle")).toMatchObject({ count: 1 });
  expect(sum(child.pid, "handle").bytes).toBeGreaterThanOrEqual(100_000);
  expect(sum(0, "pin").count).toBe(1);
  expect(sum(0, "containment")).toMatchObject({ count: 1, bytes: 40_960 });
  expect(sum(child.pid, "handle").oldestMs).toBeLessThan(Date.now() - earliest);
  expect(sum(0, "cache").count).toBe(store.stats().evictable);
  expect(lease.value.length + draft.view.length).toBe(110_000);
  expect(store.contains(inner)).toBe(true); // keeps the ref in use until here
});

test("with `callSites`, objects() and usage() report the line that created an object", async () => {
  const store = freshStore({ callSites: true });
  const kept: ObjectRef[] = [store.put("one")];
  for (let i = 0; i < 3; i++) kept.push(store.put({ i }));
  kept.push(...store.putMany([1, 2]));
  const info = [...store.objects()].find(({ ref }) => ref === kept[0]!.toString())!;
  expect(info.site).toContain("holders.spec.ts");
  expect(info.thisProcess).toEqual({ hasViews: false, hasRefs: true, isCreator: true });
  expect(info.thisProcess).toEqual({ hasViews: false, hasRefs: true, isCreator: true });
  const draft = store.allocate(Uint8Array, 5);
  kept.push(await store.putAsync("later"));
  const made = [draft.text, String(kept.at(-1))];
  const sites = new Map([...store.objects()].map(({ ref, site }) => [ref, site]));
  for (const ref of made) expect(sites.get(ref)).toContain("holders.spec.ts");
  draft.abort();
  const handles = store.usage().filter(row => row.kind === "handle" && row.site !== undefined);
  expect(handles.reduce((sum, { count }) => sum + count, 0)).toBeGreaterThanOrEqual(6);
  expect(handles.map(({ count }) => count)).toContain(3);
  expect(new Set(handles.map(({ site }) => site)).size).toBe(handles.length);
  // Without the option, a Store reports no lines.
  const plain = sameStore(store);
  expect([...plain.objects()].every(({ site }) => site === undefined)).toBe(true);
  expect(plain.usage().every(row => row.site === undefined)).toBe(true);
});

test("the error of a full store names the processes that hold the most, and counts the others", () => {
  const row = (pid: number): HolderSummary => ({
    pid,
    leasedCount: 0,
    leasedBytes: 0,
    handledCount: 1,
    handledBytes: pid * 1000,
    draftCount: 0,
    draftBytes: 0,
  });
  const rows = Array.from({ length: 1000 }, (_, i) => row(i + 1));
  const { message, holders } = new StoreFullError("full", {}, 1, 0, rows);
  expect(holders.length).toBe(1000);
  expect(message).toContain("pid 1000 by refs");
  expect(message).not.toContain("pid 900 ");
  expect(message).toContain("and 992 more processes");
});

test("stats() counts the same leases and handles of this process that objects() lists", async () => {
  const store = freshStore({ capacity: "64MiB" });
  const listed = (): [leases: number, handles: number] => {
    const mine = [...store.objects()].map(info => info.thisProcess);
    return [mine.filter(({ hasViews }) => hasViews).length, mine.filter(({ hasRefs }) => hasRefs).length];
  };
  // The collector ends refs at any time, so the two may differ for a moment.
  const agree = () => collected(() => Bun.deepEquals([store.stats().leases, store.stats().handles], listed()));
  const refs: ObjectRef[] = [];
  for (let i = 0; i < 10_000; i++) refs.push(store.put(i % 1000 === 500 ? new Uint8Array(50_000) : i, { pin: true }));
  expect(store.stats()).toMatchObject({ leases: 0, handles: 10_000 });
  refs.length = 10;
  expect(await collected(() => store.stats().handles < 1000)).toBe(true);
  expect(await agree()).toBe(true);
  // The leases use parts of the table that had become empty.
  const texts = [...store.objects()].filter(({ bytes }) => bytes >= 50_000).map(({ ref }) => ref);
  const leases = texts.map(text => store.lease(store.parse(text)));
  expect(store.stats().leases).toBe(10);
  expect(await agree()).toBe(true);
  for (const lease of leases) lease.release();
  expect(await collected(() => store.stats().leases === 0)).toBe(true);
  expect(await agree()).toBe(true);
  expect(store.peek(refs[9]!)).toBe(9);
});
