import { expect, test } from "bun:test";
import { inspect } from "node:util";
import {
  FreedError,
  InvalidArgumentError,
  NotPinnedError,
  ObjectRef,
  type Store,
  TableFullError,
} from "../../../src/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../fresh.ts";
import { startProcess } from "../process.ts";

cleanUpAfterEach();

function press(store: Store): void {
  for (let i = 0; i < 3000; i++) store.put("y".repeat(1000), { pin: false });
}

function pinsOf(store: Store, ref: ObjectRef | string): number | undefined {
  const text = String(ref).replace(/!.*/, "");
  return [...store.objects()].find(info => info.ref === text)?.pins;
}

/** Waits until the object of the text is gone. Dead clients are detected only while there is a waiter. */
async function isGone(store: Store, text: string): Promise<boolean> {
  for (let i = 0; i < 100; i++) {
    await store.get("nothing", { timeout: 150 }).catch(() => {});
    Bun.gc(true);
    press(store);
    if (!store.contains(ObjectRef.parse(text))) return true;
  }
  return false;
}

test("printing a ref does not pin its object", () => {
  const store = freshStore();
  const ref = store.put("x");
  for (const text of [
    `${ref}`,
    ref.toString(),
    Bun.inspect(ref),
    inspect({ ref }),
    Bun.inspect([ref]),
    JSON.stringify({ ref }),
  ]) {
    expect(text).toContain("plasmid:");
  }
  expect(pinsOf(store, ref)).toBe(0);
});

test("the pins of process-owned exports are released when the process is killed, and other pins stay", async () => {
  const store = freshStore({ capacity: "1MiB" });
  const child = startProcess(
    async ({ plasmid, say }, name, directory) => {
      const there = plasmid.Store.open(name, { directory });
      const texts = ["owned", "timed", "plain"].map(text => {
        const ref = there.put(text);
        if (text === "owned") return ref.export({ owner: "process" });
        return text === "timed" ? ref.export({ ttl: 3_600_000 }) : ref.export();
      });
      say(texts);
      await new Promise(() => {});
    },
    store.name,
    directory,
  );
  const [owned, timed, plain] = await child.json<string[]>();
  press(store);
  for (const text of [owned!, timed!, plain!]) expect(pinsOf(store, text)).toBe(1);
  const owner = store.holders(ObjectRef.parse(owned!)).filter(({ kind }) => kind === "pin");
  expect(owner).toEqual([{ pid: child.pid, kind: "pin", count: 1 }]);
  await child.kill();
  expect(await isGone(store, owned!)).toBe(true);
  expect(store.peek(store.parse<string>(timed!))).toBe("timed");
  expect(store.peek(store.parse<string>(plain!))).toBe("plain");
  store.check();
});

test("the pins of process-owned exports are released when the process closes the store, and other pins stay", async () => {
  const store = freshStore({ capacity: "1MiB" });
  const child = startProcess(
    ({ plasmid, say }, name, directory) => {
      using there = plasmid.Store.open(name, { directory });
      const refs = there.putMany(["plain", "owned"]);
      say([refs[0]!.export(), refs[1]!.export({ owner: "process" })]);
    },
    store.name,
    directory,
  );
  const [plain, owned] = await child.json<string[]>();
  await child.exited;
  expect(await isGone(store, owned!)).toBe(true);
  expect(store.holders(plain!)).toContainEqual({ pid: 0, kind: "pin", count: 1 });
  expect(store.stats().reapedTotal).toBe(0);
  store.check();
});

test("an expired pin no longer counts, and its object can be evicted", async () => {
  const store = freshStore({ capacity: "1MiB" });
  const texts = Array.from({ length: 8 }, (_, i) =>
    store.put(new Uint8Array(120_000).fill(i), { pin: false }).export({ ttl: 300 }),
  );
  Bun.gc(true);
  await Bun.sleep(350);
  expect(pinsOf(store, texts[0]!)).toBe(0);
  store.put(new Uint8Array(900_000));
  expect(texts.filter(text => store.contains(ObjectRef.parse(text))).length).toBeLessThan(2);
  store.check();
});

test("a put that waits for space gets it when a pin expires", async () => {
  const store = freshStore({ capacity: "1MiB" });
  (() => store.put(new Uint8Array(900_000)).export({ ttl: 1000 }))();
  await Bun.sleep(0);
  const ref = await store.putAsync(new Uint8Array(900_000).fill(7), { timeout: 30_000 });
  expect(store.peek(ref)![0]).toBe(7);
});

test("an exported ref string can be adopted only once, and adoption releases its pin", () => {
  const store = freshStore();
  const ref = store.put("x");
  for (const text of [ref.export(), ref.export({ ttl: 60_000 }), ref.export({ owner: "process" })]) {
    expect(pinsOf(store, ref)).toBeGreaterThan(0);
    const before = pinsOf(store, ref)!;
    expect(store.peek(store.parse<string>(text, { adopt: true }))).toBe("x");
    expect(pinsOf(store, ref)).toBe(before - 1);
    if (text.includes("!")) expect(() => store.parse(text, { adopt: true })).toThrow(NotPinnedError);
  }
  expect(pinsOf(store, ref)).toBe(0);
  expect(() => store.parse(String(ref), { adopt: true })).toThrow(NotPinnedError);
  store.check();
});

test("adopting a string that was never exported advises to export the ref", () => {
  const store = freshStore();
  using ref = store.put("x");
  for (const text of [String(ref), JSON.parse(JSON.stringify(ref))]) {
    expect(() => store.parse(text, { adopt: true })).toThrow(/never exported.*ref\.export\(\)/);
  }
});

test("adopting a plain ref string leaves the name's pin and the pins of other exports", () => {
  const store = freshStore();
  const ref = store.put("x", { name: "a", pin: "name" });
  const timed = ref.export({ ttl: 60_000 });
  const plain = ref.export();
  store.parse(plain, { adopt: true });
  expect(() => store.parse(plain, { adopt: true })).toThrow(NotPinnedError);
  expect(pinsOf(store, ref)).toBe(2);
  store.parse(timed, { adopt: true });
  expect(pinsOf(store, ref)).toBe(1);
});

test("an adopted ref keeps its object alive until the ref is collected", async () => {
  const store = freshStore({ capacity: "1MiB" });
  const text = (() => store.put("x").export({ ttl: 3_600_000 }))();
  press(store);
  let ref: ObjectRef<string> | null = store.parse<string>(text, { adopt: true });
  Bun.gc(true);
  press(store);
  expect(store.peek(ref)).toBe("x");
  ref = null;
  expect(await isGone(store, text)).toBe(true);
});

test("free releases all pins of an object", () => {
  const store = freshStore();
  const ref = store.put("x");
  const texts = [ref.export(), ref.export({ ttl: 60_000 }), ref.export({ owner: "process" })];
  expect(pinsOf(store, ref)).toBe(3);
  store.free(ref);
  for (const text of texts) expect(() => store.parse(text, { adopt: true })).toThrow(FreedError);
  expect(() => ref.export({ ttl: 1 })).toThrow(FreedError);
  store.check();
});

test("pins take slots in the object table, and a full table is reported", () => {
  const store = freshStore({ maxObjects: 64, fullTimeout: 0 });
  const ref = store.put("x");
  const fill = () => {
    for (let i = 0; i < 100; i++) ref.export({ ttl: 3_600_000 });
  };
  expect(fill).toThrow(TableFullError);
  expect(pinsOf(store, ref)).toBe(63);
  expect(store.stats().objects).toBe(1);
  store.free(ref);
  store.check();
});

test("invalid options of an export are refused", () => {
  const store = freshStore();
  const ref = store.put("x");
  for (const ttlMs of [0, -1, 1.5, Number.NaN, 2 ** 32, "5" as unknown as number]) {
    expect(() => ref.export({ ttl: ttlMs })).toThrow(InvalidArgumentError);
  }
  expect(() => ref.export({ owner: "me" as "process" })).toThrow("owner");
  expect(pinsOf(store, ref)).toBe(0);
  expect(ref.export({})).toBe(String(ref));
});

test("unpin with an exported ref string releases that export's pin, and leaves the object's other pins", () => {
  const store = freshStore();
  for (const pin of [true, "name"] as const) {
    const ref = store.put(1, { name: `kept/${pin}`, pin });
    const [first, second] = [ref.export({ ttl: 60_000 }), ref.export({ owner: "process" })];
    store.unpin(first);
    expect(() => store.unpin(first)).toThrow(NotPinnedError);
    store.parse(second, { adopt: true });
    expect(pinsOf(store, ref)).toBe(1);
  }
});
