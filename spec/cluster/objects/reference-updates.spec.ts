/** The work of an update depends on the changes, not on how many refs and objects there are. */

import { expect, spyOn, test } from "bun:test";
import { MovedObjects } from "../../../src/cluster/objects/moves/moved-objects.ts";
import { PublishedNames } from "../../../src/cluster/objects/names/published-names.ts";
import { ReferenceUpdates } from "../../../src/cluster/objects/reference-updates.ts";
import { Copies } from "../../../src/cluster/objects/references/copies.ts";
import { ExportedObjects } from "../../../src/cluster/objects/references/exported-objects.ts";
import { FreedNotices } from "../../../src/cluster/objects/references/freed-notices.ts";
import { HeldReferences } from "../../../src/cluster/objects/references/held-references.ts";
import type { ObjectRef } from "../../../src/object/ref.ts";
import { cleanUpAfterEach, freshStore } from "../../store/fresh.ts";

cleanUpAfterEach();

const COUNT = 5000;
const PEER = "00000000000000aa";
/** A changed slot is read together with its neighbors. */
const RUN = 16;
const NONE = new Uint32Array(0);

const wordsOf = (...refs: ObjectRef[]) => Uint32Array.from(refs.flatMap(({ slot, a, b, c, d }) => [slot, a, b, c, d]));
const idOf = (i: number) => (i + 1).toString(16).padStart(32, "0");

/** The parts of a node on a real store. Messages to other nodes and to the directory are recorded. */
async function startNode() {
  const store = freshStore({ capacity: "16MiB" });
  const access = store.internals.node;
  access.join();
  const sent: unknown[] = [];
  const send = async (_: string, path: string, message: object) => {
    const lists = Object.entries(message).filter(([, value]) => value.length > 0 || value === true);
    sent.push([path, Object.fromEntries(lists.map(([key, value]) => [key, value === true || value.length / 5]))]);
  };
  const peer = { isAlive: true, isGone: false };
  const peers = { isAlive: () => peer.isAlive, isGone: () => peer.isGone, send } as never;
  const directory = {
    addCopies() {},
    dropCopies: (ids: string[]) => sent.push(["copies", ...ids]),
    unpublish: async (name: string) => sent.push(["unpublish", name]) > 0,
    holders: async () => [],
  } as never;
  const held = new HeldReferences(store, peers);
  const parts = {
    held,
    exported: new ExportedObjects(store),
    notices: new FreedNotices(peers),
    copies: new Copies(store, () => directory),
    moved: new MovedObjects(store, peers, held),
    orphans: { onChange() {}, update() {} } as never,
    names: new PublishedNames(store, () => directory),
  };
  const updates = new ReferenceUpdates(parts, 60_000);
  await updates.start(store);
  /** Runs an update, and counts the slots that it read and the objects that it looked up or pinned. */
  async function update() {
    using slots = spyOn(held, "onChange");
    using states = spyOn(access, "states");
    using pins = spyOn(access, "track");
    await updates.run(store, () => [PEER]);
    await Bun.sleep(0);
    const lookups = states.mock.calls.reduce((sum, [refs]) => sum + refs.length, 0);
    return { sent: sent.splice(0), work: Math.max(slots.mock.calls.length, lookups, pins.mock.calls.length) };
  }
  return { store, access, peer, update, ...parts };
}

test("a holder reads and sends only the refs that have changed", async () => {
  const { store, update } = await startNode();
  const parse = (i: number) => store.parse(`plasmid:${idOf(i)}@${i + 1}/${PEER}`);
  const refs = Array.from({ length: COUNT }, (_, i) => parse(i));
  expect((await update()).sent).toEqual([["/v1/cluster/references", { whole: true, add: COUNT }]]);
  expect(await update()).toEqual({ sent: [], work: 0 });
  refs[1000]![Symbol.dispose]();
  expect(await update()).toEqual({ sent: [["/v1/cluster/references", { drop: 1 }]], work: RUN });
  refs.push(parse(COUNT));
  expect(await update()).toEqual({ sent: [["/v1/cluster/references", { add: 1 }]], work: RUN });
  store.free(refs[2000]!);
  expect(await update()).toEqual({ sent: [["/v1/cluster/references", { free: 1 }]], work: RUN });
  refs[2000]![Symbol.dispose]();
  expect((await update()).sent).toEqual([]);
});

test("a request to free a remote object stays in the store until its home node is reachable or gone", async () => {
  const { store, access, peer, update } = await startNode();
  function free(i: number) {
    using ref = store.parse(`plasmid:${idOf(i)}@${i + 1}/${PEER}`);
    access.free(ref);
  }
  peer.isAlive = false;
  for (let i = 0; i < COUNT; i++) free(i);
  expect([(await update()).sent, store.stats().objects]).toEqual([[], COUNT]);
  peer.isAlive = true;
  expect((await update()).sent).toEqual([["/v1/cluster/references", { whole: true, free: COUNT }]]);
  expect([(await update()).sent, store.stats().objects]).toEqual([[], 0]);
  Object.assign(peer, { isAlive: false, isGone: true });
  free(COUNT);
  expect([(await update()).sent, store.stats().objects]).toEqual([[], 0]);
});

test("a home checks only the objects and names that have changed", async () => {
  const { store, access, exported, names, update } = await startNode();
  const refs = Array.from({ length: COUNT }, (_, i) => store.put(i));
  exported.add(PEER, 1, wordsOf(...refs));
  for (const [i, ref] of refs.entries()) names.add(`name ${i}`, String(ref));
  await update();
  store.free(store.put("of no concern to other nodes"));
  expect(await update()).toEqual({ sent: [], work: 0 });
  store.free(refs[1000]!);
  const sent = [
    ["/v1/cluster/freed", { refs: 1 }],
    ["unpublish", "name 1000"],
  ];
  // Each neighbor is looked up twice: for its pin and for its name.
  expect(await update()).toEqual({ sent, work: 2 * RUN });
  using pins = spyOn(access, "track");
  exported.apply(PEER, { at: 2, whole: false, add: NONE, cache: NONE, drop: wordsOf(refs[2000]!), free: NONE });
  expect([pins.mock.calls.length, exported.needed]).toEqual([1, COUNT - 2]);
});

test("an evicted copy is noticed without checking the others", async () => {
  const { store, access, copies, update } = await startNode();
  const refs = Array.from({ length: COUNT }, (_, i) => store.parse(`plasmid:${idOf(i)}@${i + 1}/${PEER}`));
  access.fill(refs, new Int32Array(COUNT).fill(1), new Uint8Array(COUNT));
  for (const ref of refs) copies.add(ref, 2 ** 20);
  await update();
  store.internals.maintenance.evict(refs[1000]!);
  expect(await update()).toEqual({ sent: [["copies", idOf(1000)]], work: RUN });
});
