// Merges that keep the bytes of unchanged entries, and updates that write them straight into the store.
import { expect, spyOn, test } from "bun:test";
import { runSteps } from "../../src/base/async/steps.ts";
import { DecodeError } from "../../src/codec/index.ts";
import { SharedMap } from "../../src/collections/index.ts";
import { ENTRIES } from "../../src/collections/read/entries.ts";
import { viewsOf } from "../../src/collections/read/layout.ts";
import { merge, planMerge } from "../../src/collections/versions/merge.ts";
import { EntryCopier } from "../../src/collections/write/entry-copier.ts";
import { Merger } from "../../src/collections/write/merger.ts";
import type { ObjectRef, Store } from "../../src/index.ts";
import { cleanUpAfterEach, collected, directory, freshStore, sameStore } from "../store/fresh.ts";
import { startProcess } from "../store/process.ts";
import { removeFoldersAfterEach, spillFolder } from "../store/spill-folder.ts";
import { scaled } from "../support/long.ts";
import { randomFrom, seeded } from "../support/random.ts";
import { copyOf, layoutOf, product, products, ROWS, tableCount } from "./support.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

type Records = SharedMap<number, unknown>;
const NAMED = { name: "records", replace: true, pin: "name" } as const;

const text = (n: number, length = 20_000) => `${n} `.repeat(length).slice(0, length);
const numbered = (length: number, create: (n: number) => unknown, from = 0) =>
  Array.from({ length }, (_, i): [number, unknown] => [from + i, create(from + i)]);
const contains = (map: object, part: string) =>
  viewsOf(layoutOf(map)).some(view => Buffer.from(view.buffer, view.byteOffset, view.byteLength).includes(part));

const KINDS: ((n: number) => unknown)[] = [
  n => ({ n, text: text(n) }),
  n => ({ lines: numbered(100, i => product(n + i)), owner: `owner ${n % 9}`, [`field ${n % 5}`]: {} }),
  n => ({ vector: new Float32Array(768).fill(n), note: text(n, 5000) }),
  n => [new Uint8Array(40_001).fill(n), `array ${n % 3}`],
  n => ({ [`only ${n}`]: text(n) }),
  n => Object.values(ROWS).map(create => create(n)),
  n => `é${text(n, 70_000)}`,
];

test.each([
  ["update", false],
  ["updateAsync", true],
] as const)("%s of large records of every kind agrees with a Map (sorted: %p)", (method, sorted) =>
  seeded(134, async seed => {
    const random = randomFrom(seed);
    const stores = [freshStore({ capacity: "40MiB" })];
    stores.push(sameStore(stores[0]!));
    const create = (n: number) => KINDS[random(KINDS.length)]!(n);
    const model = new Map(numbered(300, create));
    stores[0]!.put(SharedMap.from(model, { sorted }), NAMED)[Symbol.dispose]();
    for (let n = 0; n < scaled(240, 4000); n++) {
      const changes = Array.from({ length: random(10) === 0 ? 20 : 1 }, () => [random(330), create(n)] as const);
      const deleted = random(5) === 0 ? [random(330)] : [];
      const store = stores[Number(random(8) === 0)]!;
      const next = await store[method]<Records>("records", old => old!.with(changes).without(deleted));
      for (const [key, value] of changes) model.set(key, value);
      for (const key of deleted) model.delete(key);
      expect([next.size, next.get(changes[0]![0])]).toEqual([model.size, model.get(changes[0]![0])]);
      if (n % 80 !== 79) continue;
      const entries = sorted ? [...model].sort(([a], [b]) => a - b) : [...model];
      stores[1]!.lease<Records>("records").use(map => expect([...map]).toEqual(entries));
      expect(next.byteLength).toBeLessThan(1.4 * SharedMap.from(model).byteLength);
    }
  })(),
);

test("a merge rewrites only the changed entries, and copies the others as ranges", () => {
  const store = freshStore();
  const base = store.peek(store.put(SharedMap.from(numbered(200, KINDS[1]!))))!;
  const { stack } = base.with([[70, KINDS[1]!(0)]]).without([140])[ENTRIES];
  using rewrite = spyOn(EntryCopier.prototype, "copy");
  const [chunk] = runSteps(planMerge(stack, 0)).entries[2];
  // The first record of each shape has none yet.
  expect(rewrite.mock.calls.length).toBeWithin(1, 10);
  expect(chunk!.ranges.length / 3).toBeWithin(4, 20);
});

test("a merge leaves no string or property name of a deleted entry", () => {
  const secret = (n: number) => ({ secretName: n, address: "secret@example.com" });
  const entries = [...products(6000), ...numbered(5, secret), ...products(6100).drop(6000)];
  const map = SharedMap.from<string | number, unknown>(entries);
  const [some, all] = [
    [0, 1, 2],
    [0, 1, 2, 3, 4],
  ].map(keys => copyOf(map.without(keys)));
  expect([some!.get(4), contains(all!, "secret"), contains(all!, "garden")]).toEqual([secret(4), false, true]);
  expect([...copyOf(all!.with(numbered(5, secret)))]).toEqual([...products(6100), ...numbered(5, secret)]);
});

test("strings that come and go don't fill the table of frequent strings", () => {
  const tagged = (n: number) => [text(n, 300), `tag ${n >> 2}`, `tag ${n >> 2}`];
  let map: Records = SharedMap.from(numbered(1000, tagged));
  for (let from = 0; from < 5000; from += 100)
    map = copyOf(
      map.without(numbered(100, () => 0, from).map(([key]) => key)).with(numbered(100, tagged, from + 1000)),
    );
  expect([...map]).toEqual(numbered(1000, tagged, 5000));
  expect(layoutOf(map).strings![0].length).toBeWithin(200, 600);
});

test("a merge refuses an entry whose frequent string is missing", () => {
  const map = SharedMap.from(numbered(300, n => ["frequent", text(n, 1000)]));
  const [offsets, , [chunk]] = layoutOf(map).entries;
  const entry = Buffer.from(chunk!.buffer, chunk!.byteOffset + offsets[299]!);
  entry[entry.indexOf(Buffer.of(0x80, 0)) + 1] = 1;
  expect(() => runSteps(merge(map.without([0])[ENTRIES].stack, 0))).toThrow(DecodeError);
});

/** Puts a map of 2 MB, and returns the changes that make its full merge due. */
function putTexts(store: Store): [number, unknown][] {
  store.put(SharedMap.from(numbered(100, text)), NAMED)[Symbol.dispose]();
  return numbered(30, n => text(-n));
}

test("an update makes no private copy of a large merged table, and continues from the stored one", () => {
  const store = freshStore();
  const changes = putTexts(store);
  let given!: Records;
  const stored = store.update<Records>("records", old => {
    given = old!.with(changes);
    return given;
  });
  expect([tableCount(given), tableCount(stored)]).toEqual([store.shared ? 2 : 1, 1]);
  using finish = spyOn(Merger.prototype, "finish");
  const next = store.update<Records>("records", old => old!.with([[0, "small"]]));
  expect([next.get(0), next.get(1), finish.mock.calls.length]).toEqual(["small", text(-1), 0]);
  expect([...given]).toEqual([...stored]);
});

test("updates that ignore the stored version don't repeat its merge each time", () => {
  const store = freshStore();
  const changes = putTexts(store);
  let own = store.peek<Records>("records")!.with(changes);
  using finish = spyOn(Merger.prototype, "finish");
  for (let n = 0; n < 10; n++) {
    own = own.with([[n, n]]);
    store.update("records", () => own);
  }
  expect((finish.mock.contexts as Merger[]).filter(({ count }) => count === 100).length).toBeWithin(1, 3);
  expect([...store.peek<Records>("records")!]).toEqual([...own]);
});

test("an update that loses its race leaves no merged table", () => {
  const store = freshStore();
  const changes = putTexts(store);
  const { finish } = Merger.prototype;
  let attempts = 0;
  const change = (old?: Records) => {
    if (attempts++ > 0) return "second";
    const next = old!.with(changes);
    const spy = spyOn(Merger.prototype, "finish").mockImplementation(function* (this: Merger, seed) {
      spy.mockRestore();
      const plan = yield* finish.call(this, seed);
      store.put("first", NAMED)[Symbol.dispose]();
      return plan;
    });
    return next;
  };
  expect([store.update<unknown>("records", change as () => unknown), attempts]).toEqual(["second", 2]);
  expect(
    store
      .objects()
      .filter(({ bytes }) => bytes > 1e6)
      .toArray().length,
  ).toBeLessThan(2);
});

test("a merged table keeps the objects of its refs, and only those", async () => {
  const store = freshStore();
  const refs = [0, 1, 2].map(n => store.put(`target ${n}`));
  const entries = numbered(100, n => ({ text: text(n), ref: refs[n] }));
  store.put(SharedMap.from(entries), NAMED)[Symbol.dispose]();
  for (const ref of refs) ref[Symbol.dispose]();
  store.update<Records>("records", old => old!.without([0]).with(numbered(30, text, 50)));
  const map = store.peek<SharedMap<number, { ref: ObjectRef }>>("records")!;
  expect([1, 2].map(n => store.peek(map.get(n)!.ref))).toEqual(["target 1", "target 2"]);
  expect(layoutOf(map).refs!.length).toBe(2);
});

test("a merged table that is larger than the store goes to disk", () => {
  const store = freshStore({ capacity: "1MiB", spill: spillFolder() });
  const changes = putTexts(store);
  store.update<Records>("records", old => old!.with(changes));
  expect([...sameStore(store).peek<Records>("records")!]).toEqual([...new Map([...numbered(100, text), ...changes])]);
});

test(
  "an updater that is killed while it merges leaves a whole version, and no part",
  seeded(135, async seed => {
    const random = randomFrom(seed);
    const store = freshStore({ capacity: "40MiB" });
    store.put(SharedMap.from(numbered(30, () => text(0, 200_000))), NAMED)[Symbol.dispose]();
    for (let kills = 0; kills < scaled(4, 60); kills++) {
      // Every update merges the base.
      const child = startProcess(
        ({ plasmid, say }, name, directory) => {
          const store = plasmid.Store.open(name, { directory, mustExist: true });
          for (;;) {
            store.update<SharedMap<number, string>>("records", old => {
              const next = `${Number.parseInt(old!.get(0)!, 10) + 1} `.repeat(100_000).slice(0, 200_000);
              return old!.with([0, 5, 10, 15, 20, 25].map(key => [key, next]));
            });
            say("updated");
          }
        },
        store.name,
        directory,
      );
      await child.line();
      await Bun.sleep(random(30));
      await child.kill();
      store.lease<SharedMap<number, string>>("records").use(map => {
        const n = Number.parseInt(map.get(0)!, 10);
        expect(n).toBeGreaterThan(kills);
        expect([...map].filter(([key, value]) => value !== text(key % 5 === 0 ? n : 0, 200_000)).length).toBe(0);
      });
    }
    store.internals.segment.core.plasmid_reap(store.internals.segment.at);
    store.free("records");
    expect(await collected(() => store.stats().objects === 0)).toBe(true);
    store.check();
  }),
);
