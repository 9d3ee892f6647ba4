import { expect, test } from "bun:test";
import { Channel } from "../../src/channel/index.ts";
import { NameTakenError, type OpenOptions, StoreClosedError } from "../../src/index.ts";
import { cleanUpAfterEach, collected, freshStore, sameStore } from "./fresh.ts";

cleanUpAfterEach();

test("a misspelt option is refused with the name that was meant", async () => {
  const store = freshStore();
  const ref = store.put(1);
  const calls: Record<string, () => unknown> = {
    'Store.open has no option "capcity". Did you mean "capacity"?': () =>
      freshStore({ capcity: "1MiB" } as OpenOptions),
    'put has no option "nmae". Did you mean "name"?': () => store.put(1, { nmae: "x" } as never),
    'putMany has no option "name". Did you mean "names"?': () => store.putMany([1, 2], { name: "x" } as never),
    'export has no option "expiresIn". Did you mean "ttl"?': () => ref.export({ expiresIn: 10 } as never),
    'get has no option "timeuot". Did you mean "timeout"?': () => store.get(ref, { timeuot: 10 } as never),
    'parse has no option "adpot". Did you mean "adopt"?': () => store.parse(String(ref), { adpot: true } as never),
    'wait has no option "cuont". Did you mean "count"?': () => store.wait([ref], { cuont: 1 } as never),
  };
  for (const [message, call] of Object.entries(calls)) await expect(Promise.try(call)).rejects.toThrow(message);
});

test("the name of a draft can be neither freed nor replaced", () => {
  const store = freshStore();
  using draft = store.allocate(Uint8Array, 8, { name: "rows" });
  expect(store.free("rows")).toBe(false);
  for (const replace of [false, true]) {
    const put = () => store.put(1, { name: "rows", replace });
    expect(put).toThrow(NameTakenError);
    expect(put).toThrow("Seal or abort the draft");
  }
  draft.abort();
  expect(store.free("rows")).toBe(false);
});

test("a draft whose buffer was transferred can be aborted, which frees its name", async () => {
  const store = freshStore();
  const draft = store.allocate(Uint8Array, 50_000, { name: "rows" });
  structuredClone(draft.view, { transfer: [draft.view.buffer as ArrayBuffer] });
  expect(() => draft.seal()).toThrow("was transferred");
  draft.abort();
  // The draft ends when the transferred buffer is collected, because its new owner may write to it until then.
  expect(await collected(() => store.holders().every(({ draftCount }) => draftCount === 0))).toBe(true);
  store.put(1, { name: "rows" });
});

test("the error of a closed store names the usual reason", () => {
  const store = freshStore();
  store.close();
  expect(() => store.put(1)).toThrow(StoreClosedError);
  expect(() => store.put(1)).toThrow("At the top level of a module, `using` closes a store");
});

test("errors point to the channel that is closed, or that fills the store", () => {
  const store = freshStore({ capacity: "4MiB" });
  const channel = Channel.open(store, "frames");
  channel.trySend(new Uint8Array(3 << 20));
  expect(() => store.put(new Uint8Array(3 << 20))).toThrow("in channels or other objects 1 (3.0 MiB)");
  channel.close();
  expect(() => channel.trySend(1)).toThrow("Open it again with Channel.open()");
});

test("printing the objects of a store shows their contents", () => {
  const store = freshStore();
  store.put(1, { name: "shown" });
  const objects = store.objects();
  expect(Bun.inspect(objects)).toContain('name: "shown"');
  expect([...objects].length).toBe(1);
});

test("each awaited name resolves when its object is put, and the others keep waiting", async () => {
  const store = freshStore();
  const other = sameStore(store);
  const names = Array.from({ length: 300 }, (_, i) => `later/${i}`);
  const found: number[] = [];
  const gets = names.map(async (name, i) => {
    expect(await store.get<number>(name, { timeout: 30_000 })).toBe(i);
    found.push(i);
  });
  for (let i = 0; i < 300; i += 2) other.put(i, { name: `later/${i}` });
  await Promise.all(gets.filter((_, i) => i % 2 === 0));
  expect(found.length).toBe(150);
  for (let i = 1; i < 300; i += 2) other.put(i, { name: `later/${i}` });
  await Promise.all(gets);
});

test.each(["a draft ", "made by a draft of mine", "x".repeat(512)])("advice depends on what has the name: %#", name => {
  const store = freshStore();
  const put = () => store.put(1, { name, pin: true });
  using draft = store.allocate(Uint8Array, 8, { name });
  expect(put).toThrow("Seal or abort the draft");
  draft.abort();
  put();
  expect(put).toThrow("replace: true");
});

test("a quoted name is not taken for a part of the message", () => {
  const { message } = new NameTakenError('the name "in the store" is taken in the store', { store: "main" });
  expect(message).toStartWith('The name "in the store" is taken in store "main".');
});
