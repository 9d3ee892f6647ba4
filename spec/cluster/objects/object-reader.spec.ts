import { describe, expect, spyOn, test } from "bun:test";
import { StoreFullError } from "../../../src/base/errors.ts";
import { type ObjectAnswer, unpackAnswers } from "../../../src/cluster/objects/messages.ts";
import { ExportedObjects } from "../../../src/cluster/objects/references/exported-objects.ts";
import { ObjectReader, type Payload } from "../../../src/cluster/objects/serving/object-reader.ts";
import { decode, encode } from "../../../src/codec/index.ts";
import { formatOf } from "../../../src/codec/wire/header.ts";
import type { ObjectRef } from "../../../src/index.ts";
import { openMessages, Store } from "../../../src/store/store.ts";
import { TestFolder } from "../../server/serve.ts";
import { until } from "../../support/until.ts";

const readerOf = (store: Store) => new ObjectReader(store, new ExportedObjects(store));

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
  const leases = () => store.internals.inspector.objectInfo(ref)!.leases;
  await readerOf(messages).read(
    ref,
    async payload => {
      expect((payload as Uint8Array[])[0]).toHaveLength(500_005);
      expect(leases()).toBe(1);
    },
    1,
  );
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

test("an object that is spilled just before its lease is described again, but not forever", async () => {
  using folder = new TestFolder();
  using store = Store.open("main", { directory: folder.path, capacity: "16MiB" });
  using messages = openMessages("main", { directory: folder.path });
  const ref = store.put(new Uint8Array(100_000));
  const stateOf = async () =>
    (await readerOf(messages).describe(Uint32Array.of(ref.slot, ref.a, ref.b, ref.c, ref.d))).objects[0]!.state;
  const noRoom = () => {
    throw new StoreFullError("there is no space to restore a spilled object");
  };
  const lease = spyOn(messages, "lease").mockImplementationOnce(noRoom);
  expect(await stateOf()).toBe("sealed");
  lease.mockImplementation(noRoom);
  expect(await stateOf()).toBe("failed");
});

describe("objects are sent as they are stored", () => {
  const rowsOf = (length: number) => Array.from({ length }, (_, id) => ({ id, kind: `a repeated string ${id % 3}` }));
  const wordsOf = (...refs: ObjectRef[]) =>
    Uint32Array.from(refs.flatMap(({ slot, a, b, c, d }) => [slot, a, b, c, d]));

  async function bytesOf(reader: ObjectReader, ref: ObjectRef, format: number): Promise<Buffer> {
    let bytes!: Buffer;
    const collect = async (payload: Payload) => {
      bytes = Buffer.concat(Array.isArray(payload) ? payload : await Array.fromAsync(payload.chunks(0)));
    };
    await reader.read(ref, collect, format);
    return bytes;
  }

  test("small objects of different formats share a batch", async () => {
    using folder = new TestFolder();
    using store = Store.open("main", { directory: folder.path, capacity: "16MiB" });
    using messages = openMessages("main", { directory: folder.path });
    const values = ["before", rowsOf(40), "after"];
    const words = wordsOf(...store.putMany(values));
    const answers = unpackAnswers(await readerOf(messages).describe(words));
    expect(answers).toMatchObject([1, 2, 1].map((format, i) => ({ format, payload: encode(values[i]) })));
  });

  test.each([
    ["in memory", 5000],
    ["larger than the store", 1 << 18],
  ])("an object %s has the described size, and is refused in another format", async (_, length) => {
    using folder = new TestFolder();
    using store = Store.open("main", { directory: folder.path, capacity: "1MiB", spill: `${folder.path}/spill` });
    using messages = openMessages("main", { directory: folder.path });
    const [rows, samples] = [rowsOf(20_000), new Float64Array(length).fill(1)];
    const ref = store.put({ rows, samples });
    const reader = readerOf(messages);
    let answer!: ObjectAnswer;
    await until(async () => {
      answer = (await reader.describe(wordsOf(ref))).objects[0]!;
      return answer.state !== "unsealed";
    });
    const bytes = await bytesOf(reader, ref, 2);
    const inband = bytes.subarray(0, bytes.length - samples.byteLength);
    expect(answer).toMatchObject({ state: "sealed", format: 2, inband: inband.length });
    const buffers = [new Uint8Array(bytes.subarray(inband.length))];
    expect([formatOf(inband), decode(inband, { buffers })]).toEqual([2, { rows, samples }]);
    for (const format of [1, 3]) await expect(bytesOf(reader, ref, format)).rejects.toThrow("in format 2");
  });
});
