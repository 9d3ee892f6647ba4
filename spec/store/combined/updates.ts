/** New versions of values and collections, and a reader that follows them. */
import { equal, ok } from "node:assert/strict";
import type { ObjectEvent, UpdateOptions } from "../../../src/index.ts";
import fc from "../../support/fast-check.ts";
import { randomFrom } from "../../support/random.ts";
import { collectionBytes, deepFootprintOf, footprintOf, ownBytes, type Truth } from "./model.ts";
import { anyName, put, putValue } from "./objects.ts";
import {
  applyToModel,
  applyToValue,
  type Change,
  type ChangeShape,
  changeShape,
  changesOf,
  checkChanges,
  collectionShape,
  KIB,
  measure,
  overwriteRows,
  paddedShape,
  pick,
  type RefOf,
  successorOf,
  type Value,
} from "./values.ts";
import { command, type Feature, type World } from "./world.ts";

/** A smaller collection is copied by each update. It is a little more than 16 KiB, because changes also shrink it. */
const LAYERED_BYTES = 20 * KIB;
/** A smaller merge is cheaper to repeat than to wait for. */
const LONG_MERGE_BYTES = 128 * KIB;
/** The space of an entry, beyond its padding. */
const ENTRY_BYTES = 100;
/** An update may write this many earlier changes again, because a version keeps the newest in its own object. */
const RECENT_CHANGES = 40;

interface Plan {
  /** A name, or a number that selects one. */
  readonly target: string | number;
  readonly shape: ChangeShape;
  /** The number of updates, and of the entries that each changes. */
  readonly count: number;
  readonly size: number;
  readonly seed: number;
  /** Whether each update first writes to the arrays that it reads. */
  readonly writes?: boolean;
  /** The option of the last update. Only `false` changes the pins of a name that has one. */
  readonly pin?: UpdateOptions["pin"];
}

function plan(count: fc.Arbitrary<number>, size: fc.Arbitrary<number>): fc.Arbitrary<Plan & { target: number }> {
  const pin = fc.constantFrom(undefined, undefined, undefined, "name" as const, true, false);
  return fc.record({ target: fc.nat(), shape: changeShape, count, size, seed: fc.nat(), pin });
}

function changedBytes({ collections }: Truth, changes: readonly Change[]): number {
  return changes.reduce((sum, { at, indexes }) => sum + indexes.length * (collections[at]!.padding + ENTRY_BYTES), 0);
}

/** The size of a new collection with the same entries. */
function liveBytes({ collections }: Truth): number {
  let bytes = 0;
  for (const { entries } of collections) for (const { padding } of entries.values()) bytes += padding + ENTRY_BYTES;
  return bytes;
}

/** The space of the collections beyond twice that of their entries. */
function surplusBytes(truth: Truth): number {
  return Math.max(0, collectionBytes(truth) - 2 * liveBytes(truth));
}

/** A series of updates of one name. The model gets one new version for all of them. */
class Updates implements Disposable {
  readonly name: string;
  readonly steps: Change[][];
  readonly #world: World;
  readonly #old: Truth;
  readonly #next: Truth;
  readonly #scope = new DisposableStack();
  readonly #refOf: RefOf;
  /** Whether the store had three times the size to which the collections can grow. It then takes updates forever. */
  readonly #isSized: boolean;
  readonly #fitsAtStart: boolean;

  /** Returns undefined if no name can be updated. Most updates are of collections. */
  static of(world: World, given: Plan): Updates | undefined {
    const names = [...world.model.names].filter(([name, truth]) => truth.isPinnedByName && !name.startsWith("ballast"));
    const preferred = names.filter(([, truth]) => truth.collections.length > 0);
    const { target } = given;
    const found =
      typeof target === "string"
        ? names.find(([name]) => name === target)
        : pick(preferred.length > 0 && target % 8 !== 7 ? preferred : names, target >> 3);
    return found && new Updates(world, ...found, given);
  }

  private constructor(world: World, name: string, old: Truth, { shape, count, size, seed }: Plan) {
    this.name = name;
    this.#world = world;
    this.#old = old;
    this.#next = successorOf(old, world.newId());
    this.#next.isLayered = old.isLayered;
    const candidates = shape === "refs" ? world.kept.filter(truth => truth !== old) : [];
    this.steps = Array.from({ length: count }, changesOf(old, shape, size, randomFrom(seed), candidates));
    // An object that only a replaced entry holds must last until a later step stores it again.
    const refs = new Map<Truth, ReturnType<RefOf>>();
    const added = old.collections.map(() => new Set<number>());
    for (const { at, indexes, entries } of this.steps.flat()) {
      for (const { child } of entries ?? []) if (child) refs.getOrInsertComputed(child, world.refsIn(this.#scope));
      for (const index of entries ? indexes : []) if (!old.collections[at]!.entries.has(index)) added[at]!.add(index);
    }
    this.#refOf = child => refs.get(child)!;
    const growth = changedBytes(
      old,
      added.map((indexes, at) => ({ at, indexes: [...indexes], entries: undefined })),
    );
    const inMemory = world.config.spills ? footprintOf(old).bytes : 0;
    this.#isSized = world.room - inMemory >= 2 * collectionBytes(old) + 3 * growth;
    this.#fitsAtStart = this.#fits(this.steps[0]!);
  }

  /** Whether the store must have room for the objects that an update writes, if it merges nothing. */
  #fits(changes: readonly Change[]): boolean {
    const next = this.#next;
    let bytes = ownBytes(next) + changedBytes(next, changes);
    for (const { byteLength, padding } of next.collections) {
      const recent = RECENT_CHANGES * (padding + ENTRY_BYTES);
      bytes += next.isLayered && byteLength >= LAYERED_BYTES ? Math.min(recent, byteLength) : byteLength;
    }
    const reading = this.#world.config.spills ? [footprintOf(next)] : [];
    return this.#world.isReadable(next) && this.#world.fits(bytes, ...reading);
  }

  mustFit(changes: readonly Change[]): boolean {
    return (this.#isSized && this.#fitsAtStart) || this.#fits(changes);
  }

  apply(old: Value | undefined, changes: readonly Change[]): Value {
    ok(old, `the name ${this.name} is lost`);
    return applyToValue(old, this.#next, changes, this.#refOf);
  }

  /** Records a successful update, and checks the value that it returned, if given. */
  record(changes: readonly Change[], value?: Value, pin?: UpdateOptions["pin"]): void {
    const world = this.#world;
    const next = this.#next;
    applyToModel(next, changes);
    if (value) measure(value, next);
    // Small collections are stored whole, and so are all of them until one has been changed.
    const isEffective = changes.some(({ entries, at }) => entries !== undefined && next.collections[at]!.isMap);
    next.isLayered = next.collections.length > 0 && (next.isLayered || isEffective);
    next.isPinnedByName = pin !== false;
    world.bind(this.name, next);
    if (value) checkChanges(value, next, changes, world.checkRef);
  }

  checkFollower(changes: readonly Change[]): void {
    const { follower } = this.#world.process;
    if (follower?.name === this.name && this.#isDone && !this.#world.config.spills)
      checkChanges(follower.current.value!, this.#next, changes, this.#world.checkRef);
  }

  /** The updates that lose a race must not each repeat a merge. */
  checkWritten(sizes: readonly number[]): void {
    const [collection, other] = this.#old.collections;
    if (!collection?.isMap || other || !this.#old.isLayered) return;
    // Only its size identifies a base, and only entries of equal size make merges predictable.
    const isEven = collection.entries.values().every(({ padding }) => padding === collection.padding);
    if (!isEven || collection.byteLength < 2 * ownBytes(this.#old) + LONG_MERGE_BYTES) return;
    const share = this.steps.flat().reduce((sum, { indexes }) => sum + indexes.length, 0) / collection.entries.size;
    const bases = sizes.filter(bytes => bytes > 0.7 * collection.byteLength).length;
    // One merge may be due at once, and another after each sixth of the entries.
    ok(bases <= 2 + 10 * share, `${this.steps.length} updates have merged the collection ${bases} times`);
  }

  get #isDone(): boolean {
    return this.#world.model.names.get(this.name) === this.#next;
  }

  /** Reads all of the latest version. */
  check(): void {
    const world = this.#world;
    const latest = this.#isDone ? this.#next : this.#old;
    using ref = world.store.find<Value>(this.name);
    ok(ref, `the name ${this.name} is lost`);
    if (this.#isDone) latest.ref = `${ref}`;
    equal(`${ref}`, latest.ref, "a failed update has changed the name");
    world.checkObjects([latest], new Set(latest.mayHold));
    // The read has measured it, which changes what a follower may hold.
    world.bind(this.name, latest);
    if (this.#isDone) this.#checkSpace();
  }

  /** The bytes of deleted entries return with a merge, if there is room for one. */
  #checkSpace(): void {
    const world = this.#world;
    const next = this.#next;
    const bytes = collectionBytes(next);
    const surplus = surplusBytes(next);
    const hasRoom = !world.config.spills && world.fits(collectionBytes(this.#old) + bytes);
    if (hasRoom) ok(surplus < next.postponedBytes + 256 * KIB, `${bytes} bytes are stored for ${liveBytes(next)}`);
    next.postponedBytes = hasRoom ? Math.min(next.postponedBytes, surplus) : surplus;
  }

  [Symbol.dispose](): void {
    this.#scope.dispose();
  }
}

export async function updateInTurn(world: World, given: Plan, isAsync: boolean): Promise<void> {
  using updates = Updates.of(world, given);
  if (!updates) return;
  const { store } = world;
  for (const changes of updates.steps) {
    const change = (old: Value | undefined) => {
      if (given.writes) overwriteRows(old!, world.model.names.get(updates.name)!);
      return updates.apply(old, changes);
    };
    const mustFit = updates.mustFit(changes);
    const pin = changes === updates.steps.at(-1) ? given.pin : undefined;
    const isStored = isAsync
      ? await world.attemptAsync(mustFit, async wait =>
          updates.record(changes, await store.updateAsync(updates.name, change, { pin, ...wait }), pin),
        )
      : world.attempt(mustFit, () => updates.record(changes, store.update(updates.name, change, { pin }), pin));
    // Unless it has timed out, the failed attempt has collected all garbage, so the free space is known now.
    ok(
      isStored || isAsync || !updates.mustFit(changes),
      "an update has failed, although the store has room for its changes",
    );
    if (!isStored) break;
    if (world.random(10) === 0) updates.checkFollower(changes);
    if (world.random(60) === 0) updates.check();
  }
  updates.check();
}

async function updateConcurrently(world: World, given: Plan): Promise<void> {
  using updates = Updates.of(world, given);
  if (!updates) return;
  // An update is stored only if the name is unchanged since its function's last call, so those calls give the order.
  const called = new Set<Change[]>();
  const stored = new Set<Change[]>();
  const mustFit = updates.mustFit(updates.steps.flat());
  const run = (changes: Change[]) =>
    world.attemptAsync(mustFit, async wait => {
      const change = async (old: Value | undefined) => {
        called.delete(changes);
        called.add(changes);
        if (world.random(4) === 0) await new Promise(setImmediate);
        return updates.apply(old, changes);
      };
      await world.store.updateAsync(updates.name, change, wait);
      stored.add(changes);
    });
  await using events = world.store.subscribe({ kinds: ["seal"] });
  const sealedBefore = world.store.stats().sealedTotal;
  const outcomes = await Promise.allSettled(updates.steps.map(run));
  for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
  for (const changes of called) if (stored.has(changes)) updates.record(changes);
  const written: number[] = [];
  for (let left = world.store.stats().sealedTotal - sealedBefore; left > 0; left--)
    written.push(((await events.next()).value as ObjectEvent).bytes);
  updates.checkWritten(written);
  updates.check();
}

function checkFollower(world: World): void {
  const { follower } = world.process;
  if (!follower) return;
  const truth = world.model.names.get(follower.name)!;
  world.attempt(world.isReadable(truth), () => {
    world.checkValue(follower.current.value!, truth);
    equal(`${follower.current.ref}`, truth.ref);
    Object.assign(follower, { seen: truth, footprint: deepFootprintOf([truth]) });
  });
}

export function follow(world: World, name: string): void {
  const seen = world.model.names.get(name);
  if (!seen?.isPinnedByName) return;
  world.process.follower = { name, current: world.store.current(name), seen, footprint: deepFootprintOf([seen]) };
  checkFollower(world);
}

const seeds = fc.record({ target: fc.nat(), seed: fc.nat(), isAsync: fc.boolean() });

/** Commands that make a full merge due, which takes changes to a sixth of a collection. */
export const MERGES = {
  "update through merges": command(seeds, (world, { isAsync, ...given }) =>
    updateInTurn(world, { ...given, shape: "overwrite", count: 15, size: 0.04 }, isAsync),
  ),

  "race to a merge": command(seeds, async (world, { isAsync, ...given }) => {
    await updateInTurn(world, { ...given, shape: "overwrite", count: 1, size: 0.15 }, isAsync);
    await updateConcurrently(world, { ...given, seed: given.seed + 1e6, shape: "overwrite", count: 8, size: 0.04 });
  }),
};

export const updates: Feature = {
  commands: {
    update: command(fc.tuple(plan(fc.constant(1), fc.constantFrom(1, 10, 300)), fc.boolean()), (world, given) =>
      updateInTurn(world, ...given),
    ),

    "update single records": command(
      fc.tuple(plan(fc.integer({ min: 2, max: 150 }), fc.constant(1)), fc.boolean()),
      (world, given) => updateInTurn(world, ...given),
    ),

    "update batches": command(
      fc.tuple(plan(fc.integer({ min: 2, max: 20 }), fc.constantFrom(5, 0.03)), fc.boolean()),
      (world, given) => updateInTurn(world, ...given),
    ),

    "update concurrently": command(plan(fc.integer({ min: 2, max: 12 }), fc.constantFrom(1, 20)), updateConcurrently),

    ...MERGES,

    "delete the large entries": command(fc.tuple(collectionShape, seeds), async (world, [kind, { isAsync, seed }]) => {
      const collections = [{ ...kind, isMap: true, isSkewed: true, size: [400, 90] } as const];
      await put(world, { ...paddedShape(0), seed, collections, isBare: true }, { name: "b" });
      await updateInTurn(world, { target: "b", seed, shape: "delete large", count: 3, size: 1 }, isAsync);
    }),

    "write to what was read": command(fc.tuple(collectionShape, seeds), async (world, [kind, { isAsync, seed }]) => {
      // The base is a copied part, or a leased one.
      const collections = [{ ...kind, isMap: true, isSkewed: true, size: [seed % 2 ? 150 : 700, 90] } as const];
      if (!(await put(world, { ...paddedShape(0), seed, collections, isBare: true }, { name: "written" }))) return;
      await updateInTurn(
        world,
        { target: "written", seed, shape: "overwrite", count: 4, size: 0.1, writes: true },
        isAsync,
      );
    }),

    "derive from a held version": command(
      fc.tuple(plan(fc.integer({ min: 1, max: 5 }), fc.constantFrom(1, 40)), anyName, fc.boolean()),
      async (world, [{ target, shape, count, size, seed }, name, isAsync]) => {
        const held = pick(
          world.process.held.filter(({ truth }) => truth.collections.length > 0),
          target,
        );
        if (!held) return;
        using scope = new DisposableStack();
        const draw = changesOf(held.truth, shape, size, randomFrom(seed), world.kept);
        const changes = Array.from({ length: count }, draw).flat();
        const next = successorOf(held.truth, world.newId());
        const value = applyToValue(held.value, next, changes, world.refsIn(scope));
        applyToModel(next, changes);
        measure(value, next);
        world.checkValue(value, next);
        const footprint = footprintOf(next);
        const mustFit = world.fits(footprint.bytes, footprint);
        if (!mustFit || world.config.spills) next.postponedBytes = surplusBytes(next);
        await putValue(world, value, next, mustFit, { name, isAsync });
        world.checkValue(value, next);
        world.checkValue(held.value, held.truth);
      },
    ),

    follow: command(anyName, follow),

    "read the follower": command(fc.constant(null), checkFollower),

    "wait until the follower lets go": command(fc.constant(null), async world => {
      const { follower, held } = world.process;
      if (!follower || world.config.spills) return;
      const { seen } = follower;
      if (seen.wasContained || world.kept.includes(seen) || held.some(({ truth }) => truth === seen)) return;
      const isGone = await world.collectUntil(() => !world.store.contains(seen.ref!));
      ok(isGone || world.excuseGarbage(), "a follower that nobody reads holds an old version");
    }),
  },

  check: checkFollower,
};
