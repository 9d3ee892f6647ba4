/** Puts, pins, frees, and readers that hold objects. */
import { deepStrictEqual, equal, ok, throws } from "node:assert/strict";
import { NameTakenError, NotPinnedError, type PutOptions } from "../../../src/index.ts";
import fc from "../../support/fast-check.ts";
import { collectionBytes, footprintOf, type Truth } from "./model.ts";
import {
  anyShape,
  build,
  type Generated,
  idOf,
  KIB,
  MIB,
  newTruth,
  paddedShape,
  pick,
  type Shape,
  shapeWithCollections,
  type Value,
} from "./values.ts";
import { command, type Feature, SLACK, type World } from "./world.ts";

export const anyName = fc.constantFrom("a", "b", "c/d", "é");

interface Binding {
  readonly name?: string | undefined;
  readonly pin?: PutOptions["pin"];
  readonly keepsRef?: boolean;
  readonly isAsync?: boolean;
}

/** Puts a value that the model describes. Returns false if it did not fit. */
export async function putValue(world: World, value: Value, truth: Truth, mustFit: boolean, binding: Binding) {
  const { name, keepsRef, isAsync } = binding;
  // Only a name identifies a bare collection after a load, so it gets no pin that could outlast one.
  const isRefused = binding.pin === true ? truth.isBare : binding.pin === "name" && name === undefined;
  const pin = isRefused ? undefined : binding.pin;
  const options = name === undefined ? { pin } : { name, replace: true, pin };
  const { store } = world;
  return await world.attemptAsync(mustFit, async wait => {
    const ref = isAsync ? await store.putAsync(value, { ...options, ...wait }) : store.put(value, options);
    truth.ref = `${ref}`;
    truth.isPinnedByName = name !== undefined && (pin ?? "name") === "name";
    truth.pins = pin === true ? 1 : 0;
    if (pin === true) world.model.pinned.add(truth);
    if (name !== undefined) world.bind(name, truth);
    else if (pin === false) world.life.evictable.add(truth.ref);
    if (keepsRef) world.process.refs.set(truth, ref);
    else ref[Symbol.dispose]();
  });
}

export async function put(world: World, shape: Shape, binding: Binding): Promise<boolean> {
  using scope = new DisposableStack();
  const truth = newTruth(world.newId(), shape, shape.children > 0 ? world.kept : []);
  const value = build(truth, world.refsIn(scope));
  return await putValue(world, value, truth, world.fits(footprintOf(truth).bytes), binding);
}

/** The room that `fill` leaves: as much as the sizing rule asks for the largest collection, too little to merge it, or none. */
export const anyRoom = fc.constantFrom("by the rule", "by the rule", "for changes", "for changes", "none");

/** Pins ballast. A store that spills gets enough of it to move all other objects to disk. */
export async function fill(world: World, piece: number, room: Generated<typeof anyRoom>): Promise<void> {
  const largest = Math.max(0, ...world.model.names.values().map(collectionBytes));
  const spare = room === "by the rule" ? 2 * largest : largest / 2 - SLACK / 2;
  let left = room === "none" || world.config.spills ? world.capacity : world.room - spare;
  while (left > 16 * KIB) {
    const bytes = Math.min(left, Math.max(piece, world.capacity >> 6));
    const shape = paddedShape(Math.floor(bytes * 0.96) - KIB);
    if (!(await put(world, shape, { name: `ballast/${world.newId()}` }))) return;
    left -= bytes;
  }
}

export function hold(world: World, truth: Truth, isLease: boolean): boolean {
  const { store } = world;
  return world.attempt(world.isReadable(truth), () => {
    using ref = store.parse<Value>(truth.ref!);
    const lease = isLease ? store.lease(ref) : undefined;
    world.process.held.push({ truth, value: lease?.value ?? store.getSync(ref), ...(lease && { lease }) });
  });
}

export function releaseHeld(world: World, start = 0, count = Infinity): void {
  for (const { truth, value, lease } of world.process.held.splice(start, count)) {
    world.checkValue(value, truth);
    lease?.[Symbol.dispose]();
  }
}

export function unpin(world: World, truth: Truth): void {
  using ref = world.store.parse(truth.ref!);
  world.store.unpin(ref);
  if (--truth.pins === 0) world.model.pinned.delete(truth);
}

function free(world: World, truth: Truth): void {
  using ref = world.store.parse(truth.ref!);
  ok(world.store.free(ref));
  world.markFreed(truth);
}

/** After a load, finds the objects that have neither a name nor a known container by their ids. */
function findPinned(world: World): void {
  const known = new Set(world.model.pinned.values().map(truth => truth.ref));
  for (const info of [...world.store.objects()]) {
    const isUnnamed = info.name === undefined && info.structure === undefined;
    if (!isUnnamed || !info.pinned.permanent || info.state === "freed" || known.has(info.ref)) continue;
    using ref = world.store.parse<Value>(info.ref);
    using lease = world.store.lease(ref);
    const id = idOf(lease.value);
    const truth = world.model.pinned.values().find(truth => truth.id === id && truth.ref === undefined);
    ok(truth, `object ${id} should not be pinned`);
    truth.ref = info.ref;
  }
  for (const { id, ref } of world.model.pinned) ok(ref, `the pinned object ${id} is lost`);
}

function check(world: World): void {
  const { store, model } = world;
  world.noteEvictions();
  using scope = new DisposableStack();
  // In a store that spills, a read could otherwise evict what the next one expects.
  for (const [name, truth] of model.names) world.checkRef(scope.use(store.find(name)!), truth);
  findPinned(world);
  const infos = new Map(store.objects().map(info => [info.ref, info]));
  const roots = [...model.names.values(), ...model.pinned, ...world.process.refs.keys()];
  for (const { id, ref, pins, isPinnedByName } of roots) {
    const info = infos.get(ref!);
    deepStrictEqual([id, info?.pins, info?.pinned.byName], [id, pins + +isPinnedByName, isPinnedByName]);
  }
  for (const { name } of infos.values())
    ok(
      name === undefined || /^(orders\/|price$)/.test(name) || model.names.has(name),
      `the name ${name} should not exist`,
    );
  for (const { ref, name, structure, state, pins, contained, handles, leases } of infos.values()) {
    const isHeld = name !== undefined || structure !== undefined || pins + contained + handles + leases > 0;
    ok(isHeld || state !== "sealed" || world.life.evictable.has(ref), `nothing holds the object ${ref}`);
  }
  world.checkObjects(roots);
  for (const { truth, value } of world.process.held) world.checkValue(value, truth);
}

const binding = fc.record({
  name: fc.option(anyName, { nil: undefined, freq: 3 }),
  pin: fc.constantFrom(undefined, undefined, false, false, true, "name" as const),
  keepsRef: fc.boolean(),
  isAsync: fc.boolean(),
});

export const objects: Feature = {
  commands: {
    put: command(fc.tuple(anyShape, binding), (world, given) => put(world, ...given)),

    publish: command(fc.tuple(shapeWithCollections, anyName), (world, [shape, name]) => put(world, shape, { name })),

    "put under a taken name": command(fc.nat(), (world, n) => {
      const name = pick([...world.model.names.keys().filter(name => world.model.names.get(name)!.isPinnedByName)], n);
      if (name !== undefined && world.fits(0)) throws(() => world.store.put(0, { name }), NameTakenError);
    }),

    // Small pinned objects between evictable ones scatter the free space, and a large one needs a long range.
    "put a series": command(
      fc.record({
        count: fc.integer({ min: 5, max: 60 }),
        pinEvery: fc.constantFrom(2, 5, 100),
        isLarge: fc.boolean(),
      }),
      async (world, { count, pinEvery, isLarge }) => {
        const large = paddedShape(Math.floor(Math.min(world.capacity / 4, 3 * MIB)));
        for (let i = 1; i <= count; i++) {
          const isPinned = i % pinEvery === 0;
          const shape = paddedShape(isPinned ? 20 * KIB : (20 + world.random(200)) * KIB);
          if (!(await put(world, shape, { name: `series/${i}`, pin: isPinned && "name" }))) return;
        }
        if (isLarge) await put(world, large, { name: "series/large" });
      },
    ),

    "evict everything": command(fc.constantFrom(64 * KIB, 256 * KIB), async (world, padding) => {
      for (let bytes = 0; bytes < world.capacity * 1.2; bytes += padding)
        if (!(await put(world, paddedShape(padding), { pin: false }))) return;
    }),

    fill: command(fc.tuple(fc.constantFrom(100 * KIB, MIB), anyRoom), (world, given) => fill(world, ...given)),

    "free the ballast": command(fc.constantFrom(1, 2), (world, every) => {
      const names = [...world.model.names.keys().filter(name => name.startsWith("ballast/"))];
      for (const [i, name] of names.entries()) if (i % every === 0) free(world, world.model.names.get(name)!);
    }),

    free: command(fc.nat(), (world, n) => {
      const truth = pick(world.kept, n);
      if (truth) free(world, truth);
    }),

    // Also one whose entry was deleted, if something else keeps it.
    "free a contained object": command(fc.nat(), (world, n) => {
      const truth = pick(
        world.kept.filter(truth => truth.wasContained),
        n,
      );
      if (truth) free(world, truth);
    }),

    "free a name": command(anyName, (world, name) => {
      world.noteEvictions();
      const truth = world.model.names.get(name);
      equal(world.store.free(name), truth !== undefined);
      if (truth) world.markFreed(truth);
    }),

    pin: command(fc.nat(), (world, n) => {
      const truth = pick(world.kept, n);
      const { pinned } = world.model;
      if (!truth || truth.isBare || pinned.values().some(other => other !== truth && other.id === truth.id)) return;
      using ref = world.store.parse(truth.ref!);
      world.store.pin(ref);
      truth.pins++;
      pinned.add(truth);
    }),

    unpin: command(fc.nat(), (world, n) => {
      const truth = pick([...world.model.pinned, ...world.process.refs.keys()], n);
      if (truth?.pins) unpin(world, truth);
      else if (truth && !truth.isPinnedByName) throws(() => unpin(world, truth), NotPinnedError);
    }),

    "drop a ref": command(fc.nat(), (world, n) => {
      const [truth, ref] = pick([...world.process.refs], n) ?? [];
      ref?.[Symbol.dispose]();
      world.process.refs.delete(truth!);
    }),

    read: command(fc.nat(), (world, n) => {
      const truth = pick(world.kept, n);
      if (truth) world.checkObjects([truth]);
    }),

    hold: command(fc.tuple(anyName, fc.boolean()), (world, [name, isLease]) => {
      world.noteEvictions();
      const truth = world.model.names.get(name);
      if (truth?.isPinnedByName) hold(world, truth, isLease);
    }),

    // In a store that spills, this leaves no room to restore the others.
    "hold everything": command(fc.boolean(), (world, isLease) => {
      for (const truth of world.kept) if (!hold(world, truth, isLease)) return;
    }),

    release: command(fc.tuple(fc.nat(), fc.boolean()), (world, [n, isAll]) =>
      isAll ? releaseHeld(world) : releaseHeld(world, n % world.process.held.length, 1),
    ),
  },

  check,

  clear(world) {
    const { store, model, process, life } = world;
    releaseHeld(world);
    process.follower = undefined;
    for (const truth of model.pinned) while (truth.pins > 0) unpin(world, truth);
    for (const ref of process.refs.values()) ref[Symbol.dispose]();
    process.refs.clear();
    for (const name of model.names.keys()) store.free(name);
    for (const ref of life.evictable) store.free(ref);
    model.names.clear();
  },
};
