/** Restarts, resizes, snapshots and backups. */
import { deepStrictEqual, ok } from "node:assert/strict";
import { copyFileSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { type LoadOptions, load, save } from "../../../src/snapshot/index.ts";
import fc from "../../support/fast-check.ts";
import { isSharedMemorySmall } from "../../support/shared-memory.ts";
import { closureOf, deepFootprintOf, footprintOf, type Model, rootsOf, type Truth, total } from "./model.ts";
import { releaseHeld, unpin } from "./objects.ts";
import { isInLedger, orderTaker } from "./orders.ts";
import { CHANNEL_BYTES } from "./structures.ts";
import { type Generated, MIB } from "./values.ts";
import { command, type Feature, type Saved, SLACK, type World } from "./world.ts";

export const MAX_CAPACITY = (isSharedMemorySmall ? 16 : 64) * MIB;

const CACHE_SLACK = MIB / 8;

const anyTemporary = fc.constantFrom("same", "emptied", "moved");
type Temporary = Generated<typeof anyTemporary>;

export const fileOf = (world: World, name = "store.save"): string => join(world.snapshots, name);
const cacheFileOf = (world: World): string => fileOf(world, "cache.save");
const backupOf = (world: World): string => fileOf(world, "backup");

/** Saves the store and the cache. That must not fail, even if readers hold all of the space. */
export async function saveAll(world: World, hasTraffic = false): Promise<void> {
  const { store, model, life } = world;
  // The exception is a channel or counter on disk, which the save has to restore.
  const isOnDisk = store.objects().some(({ structure, state }) => structure !== undefined && state === "spilled");
  if (isOnDisk && !world.fits(CHANNEL_BYTES)) releaseHeld(world);
  const order = hasTraffic ? orderTaker(world) : undefined;
  world.noteEvictions();
  const saved = structuredClone(model);
  let isRunning = true;
  const saving = save(store, fileOf(world), { onProgress: () => order?.() }).finally(() => (isRunning = false));
  const placeOrders = async () => {
    for (let i = 0; order && isRunning && i < 40; i++) {
      order();
      await new Promise(setImmediate);
    }
  };
  const [{ missing, incomplete }] = await Promise.all([saving, placeOrders()]);
  deepStrictEqual([missing, incomplete], [undefined, undefined]);
  if (saved.orders) saved.orders.max = model.orders!.max;
  saved.mayLack.names ||= world.mayHaveEvicted;
  if (world.hasCache) {
    await save(world.cache, cacheFileOf(world));
    saved.mayLack.cache ||= world.cache.stats().evicted > 0;
  }
  const structures = new Map(life.structures.entries().filter(([name]) => !name.startsWith("limiter")));
  world.saved = { model: saved, structures };
}

function everythingIn(model: Model): Set<Truth> {
  return closureOf([...rootsOf(model), ...model.names.values()], truth => truth.mayHold);
}

/** The model of what a load creates. Objects get new refs. */
function loadedFrom(saved: Saved): Model {
  const model = structuredClone(saved.model);
  for (const truth of everythingIn(model)) truth.ref = undefined;
  return model;
}

/** The smallest store that holds a file's pinned objects and its messages, and in which each can be read. */
function capacityFor(world: World, { model, structures }: Saved): number {
  const largest = Math.max(
    0,
    ...everythingIn(model)
      .values()
      .map(truth => footprintOf(truth).bytes),
  );
  const objects = world.config.spills ? 3 * largest : deepFootprintOf(rootsOf(model)).bytes;
  return Math.ceil((objects + total(structures.values()).bytes + SLACK) / MIB) * MIB;
}

export function resize(world: World, capacity: number): void {
  world.store.resize(capacity);
  world.capacity = capacity;
}

/** Loads the store's file or the backup, after `first`. */
async function loadStore(world: World, file: string, options: LoadOptions, first?: () => Promise<void>): Promise<void> {
  await first?.();
  await load(world.store, file, options);
  world.capacity = world.store.stats().capacity;
}

/** What a service does when it starts. */
export async function start(world: World, first?: () => Promise<void>): Promise<void> {
  world.open();
  await loadStore(world, fileOf(world), { once: true }, first);
  if (world.hasCache) await load(world.cache, cacheFileOf(world), { once: true });
}

export async function restart(world: World, temporary: Temporary = "same"): Promise<void> {
  const hadLimiter = world.process.opened.keys().some(name => name.startsWith("limiter"));
  const stored = new Set([...everythingIn(world.model)].map(({ ref }) => ref));
  // Files in a temporary directory last no longer than it does, even if their objects are pinned.
  const hasOverflowed = world.store.objects().some(({ ref, state }) => state === "spilled" && stored.has(ref));
  await world.close();
  if (temporary !== "same" && (world.config.spills || !hasOverflowed)) world.replaceTemporary(temporary === "emptied");
  // A limiter stays open until it is collected, but a real process takes it along.
  await new Promise(setImmediate);
  if (hadLimiter) Bun.gc(true);
  await start(world);
}

export async function reboot(world: World, shrinks: boolean, first?: () => Promise<void>): Promise<void> {
  const { saved } = world;
  await world.destroy();
  world.replaceTemporary(world.random(2) === 0);
  if (saved) {
    world.capacity = Math.max(capacityFor(world, saved), shrinks ? 2 * MIB : world.capacity);
    world.model = loadedFrom(saved);
    for (const [name, footprint] of saved.structures) world.life.structures.set(name, footprint);
    const { mayLack, cache } = world.model;
    mayLack.names ||= 2 * statSync(fileOf(world)).size + SLACK > world.capacity;
    const cacheBytes = total(cache.values().map(({ truth }) => footprintOf(truth))).bytes;
    // A load copies each entry once more, and the cache's tables and the other features' entries take space too.
    mayLack.cache ||= 2 * (cacheBytes + CACHE_SLACK) > world.config.cacheCapacity;
  }
  await start(world, first);
  await world.checkAll();
}

async function makeBackup(world: World, reboots: boolean): Promise<void> {
  await saveAll(world);
  copyFileSync(fileOf(world), backupOf(world));
  world.backup = world.saved;
  if (reboots) await reboot(world, false);
}

/** Loads the backup into the running store. Its names replace those of the store. */
async function restore(world: World, backup: Saved): Promise<void> {
  const { model, store } = world;
  const bytes = deepFootprintOf(everythingIn(backup.model)).bytes;
  // The free space may be scattered, so the store gets a new range for all of the file.
  const capacity = world.capacity + Math.ceil((bytes + SLACK) / MIB) * MIB;
  if (capacity > MAX_CAPACITY || !store.shared) return;
  releaseHeld(world);
  resize(world, capacity);
  const loaded = loadedFrom(backup);
  const pinnedIds = new Set(loaded.pinned.values().map(({ id }) => id));
  for (const truth of model.pinned) while (pinnedIds.has(truth.id) && truth.pins > 0) unpin(world, truth);
  world.noteEvictions();
  // If an evictable name was evicted during the save, the load leaves the store's own value.
  for (const [name, { isPinnedByName }] of loaded.mayLack.names ? loaded.names : []) {
    const own = model.names.get(name);
    if (own && !isPinnedByName && store.free(name)) world.markFreed(own);
  }

  await loadStore(world, backupOf(world), { replace: true });

  for (const [name, truth] of loaded.names) world.bind(name, truth);
  for (const truth of loaded.pinned) model.pinned.add(truth);
  model.mayLack.names ||= loaded.mayLack.names;
  // Channels keep their messages, and counters are only raised.
  for (const [name, value] of loaded.counters) if (value > model.counters.get(name)!) model.counters.set(name, value);
  if (loaded.prices.named) model.prices.named = loaded.prices.named;
  if (loaded.orders) {
    const outsideLedger = model.orders!.certain.values().filter(id => !isInLedger(id));
    model.orders!.certain = new Set([...outsideLedger, ...loaded.orders.certain]);
  }
  await world.checkAll();
}

/** Copies the backup over the file of a service that is stopped, but whose store is still in memory. */
async function copyOverFile(world: World): Promise<void> {
  await saveAll(world);
  const contents = readFileSync(backupOf(world));
  if (contents.equals(readFileSync(fileOf(world)))) return;
  copyFileSync(backupOf(world), fileOf(world));
  await restart(world);
  await saveAll(world);
  const others = readdirSync(world.snapshots).filter(name => name !== "backup");
  ok(
    others.some(name => contents.equals(readFileSync(fileOf(world, name)))),
    "a save has destroyed the backup that was copied over its file",
  );
  await world.checkAll();
}

export const snapshots: Feature = {
  commands: {
    save: command(fc.boolean(), saveAll),

    // Nothing is checked afterwards, so that the next commands find channels and limiters closed.
    restart: command(anyTemporary, restart),

    reboot: command(
      fc.record({ saves: fc.constantFrom(true, true, false), hasTraffic: fc.boolean(), shrinks: fc.boolean() }),
      async (world, { saves, hasTraffic, shrinks }) => {
        if (saves) await saveAll(world, hasTraffic);
        await reboot(world, shrinks);
      },
    ),

    resize: command(fc.integer({ min: 1, max: 4 }), (world, mebibytes) => {
      if (world.store.shared) resize(world, world.capacity + mebibytes * MIB);
    }),

    "make a backup": command(fc.constantFrom(false, false, true), makeBackup),

    "restore the backup": command(fc.constantFrom("load", "load", "copy"), async (world, how) => {
      if (!world.backup) await makeBackup(world, false);
      else await (how === "load" ? restore(world, world.backup) : copyOverFile(world));
    }),

    check: command(fc.constant(null), world => world.checkAll()),
  },
};
