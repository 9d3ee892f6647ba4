import { expect, test } from "bun:test";
import { ExportedObjects } from "../../../src/cluster/objects/exported-objects.ts";
import { ObjectReader } from "../../../src/cluster/objects/object-reader.ts";
import { openMessages, Store } from "../../../src/store/store.ts";
import { TestFolder } from "../../server/serve.ts";

const readerOf = (store: Store) => new ObjectReader(store, new ExportedObjects(store.internals.node));

test("a response holds a limited number of refs, and the remaining containers follow in later responses", async () => {
  using folder = new TestFolder();
  using store = Store.open("main", { directory: folder.path, capacity: "16MiB" });
  using messages = openMessages("main", { directory: folder.path });
  const reader = readerOf(messages);
  const leaves = Array.from({ length: 1000 }, (_, i) => store.put(i));
  const containers = Array.from({ length: 40 }, () => store.put(leaves));
  const statesOf = async (refs: typeof containers) => {
    const words = Uint32Array.from(refs.flatMap(({ slot, a, b, c, d }) => [slot, a, b, c, d]));
    return (await reader.describe(words)).objects.map(({ state }) => state);
  };
  expect(await statesOf(containers)).toEqual([...Array(33).fill("sealed"), ...Array(7).fill("unsealed")]);
  expect(await statesOf(containers.slice(33))).toEqual(Array(7).fill("sealed"));
});

test("a long encoded value is read in place, and its lease ends afterwards", async () => {
  using folder = new TestFolder();
  using store = Store.open("main", { directory: folder.path, capacity: "16MiB" });
  using messages = openMessages("main", { directory: folder.path });
  const ref = store.put("text ".repeat(100_000));
  const leases = () => store.internals.server.objectInfo(ref)!.leases;
  await readerOf(messages).read(ref, async payload => {
    expect((payload as Uint8Array[])[0]).toHaveLength(500_005);
    expect(leases()).toBe(1);
  });
  expect(leases()).toBe(0);
});

test("a container with enough refs to block the server is refused", async () => {
  using folder = new TestFolder();
  using store = Store.open("main", { directory: folder.path, capacity: "128MiB", maxObjects: 300_000 });
  using messages = openMessages("main", { directory: folder.path });
  const { slot, a, b, c, d } = store.put(store.putMany(Array.from({ length: 262_145 }, (_, i) => i)), { pin: true });
  const { objects } = await readerOf(messages).describe(Uint32Array.of(slot, a, b, c, d));
  expect(objects).toEqual([{ state: "failed", reason: expect.stringContaining("split it") }]);
}, 60_000);
