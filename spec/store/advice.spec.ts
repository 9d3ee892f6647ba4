import { expect, spyOn, test } from "bun:test";
import { Channel } from "../../src/channel/index.ts";
import { NameTakenError, type OpenOptions, StoreClosedError } from "../../src/index.ts";
import { cleanUpAfterEach, collected, freshStore, sameStore } from "./fresh.ts";

cleanUpAfterEach();

test("misspelt options and surplus names each cause one warning, however often they occur", () => {
  using warn = spyOn(process, "emitWarning").mockImplementation(() => undefined);
  const store = freshStore({ capcity: "1MiB" } as OpenOptions);
  for (let i = 0; i < 64; i++) {
    store.put(1, { nmae: "x", colour: "red" } as never);
    store.putMany([1, 2], { name: "x" } as never);
    store.putMany([1], { names: [undefined, "b"] });
  }
  const texts = warn.mock.calls.map(([text]) => String(text));
  expect(texts.sort()).toEqual([
    'Store.open has no option "capcity". Did you mean "capacity"?',
    'put has no option "colour". It is ignored; the options are name, replace, pin, anywhere, identity.',
    'put has no option "nmae". Did you mean "name"?',
    "putMany got 2 names for 1 values. The extra names are ignored.",
    'putMany has no option "name". Did you mean "names"?',
  ]);
});

test("a misspelt option causes a warning where it would leave a wait or a pin without a time limit", async () => {
  using warn = spyOn(process, "emitWarning").mockImplementation(() => undefined);
  const store = freshStore();
  const ref = store.put(1);
  for (let i = 0; i < 64; i++) {
    await store.get(ref, { timeuot: 10 } as never);
    await store.wait([ref], { cuont: 1 } as never);
    store.parse(ref.export({ expiresIn: 10 } as never), { adpot: true } as never);
  }
  expect(warn.mock.calls.map(([text]) => String(text)).sort()).toEqual([
    'export has no option "expiresIn". Did you mean "ttl"?',
    'get has no option "timeuot". Did you mean "timeout"?',
    'parse has no option "adpot". Did you mean "adopt"?',
    'wait has no option "cuont". Did you mean "count"?',
  ]);
});

test("the name of a draft can be neither freed nor replaced", () => {
  const store = freshStore();
  using draft = store.allocate(Uint8Array, 8, { name: "rows" });
  using warn = spyOn(process, "emitWarning").mockImplementation(() => undefined);
  expect(store.free("rows")).toBe(false);
  expect(warn.mock.calls[0]![0]).toContain("a draft has reserved that name");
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
