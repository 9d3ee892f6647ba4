/**
 * One model test across features. Each run picks a configuration, a subset of the features and of their commands, and checks that
 *
 * - what is named, pinned or queued is never lost, also across a save and a load, unless it has `pin: false` (`Feature.check`);
 * - an unnamed object goes with its last holder, unless it has `pin: false`;
 * - an operation fails for lack of space only if the sizing rules say that it may (`World.attempt`);
 * - once everything is freed, nothing is left (`freeEverything`).
 */
import { deepStrictEqual, equal, ok } from "node:assert/strict";
import type { ObjectInfo } from "../../../src/index.ts";
import fc from "../../support/fast-check.ts";
import { until } from "../../support/until.ts";
import { calls, promptOverflow } from "./calls.ts";
import { deploys } from "./deploys.ts";
import { anyRoom, fill, objects, put } from "./objects.ts";
import { orders } from "./orders.ts";
import { reboot, saveAll, snapshots, start } from "./snapshots.ts";
import { starts } from "./starts.ts";
import { cache, channels, counters, limiters } from "./structures.ts";
import { follow, MERGES, updateInTurn, updates } from "./updates.ts";
import { type Generated, KIB, MIB, paddedShape, shapeWithCollections } from "./values.ts";
import { type Action, type Feature, World } from "./world.ts";

/** The pool closes, and values without a class go, before the other objects are read and freed. */
const BY_NAME = { calls, deploys, objects, updates, channels, counters, limiters, cache, orders, snapshots, starts };
const FEATURES: readonly Feature[] = Object.values(BY_NAME);
const FEATURE_NAMES = Object.keys(BY_NAME) as (keyof typeof BY_NAME)[];
const COMMANDS = FEATURES.flatMap(feature => Object.entries(feature.commands));

/** A run draws this many times as many commands as it may run, so that a run with few features is long too. */
const SPARE_COMMANDS = 2;

/** Each attempt to shrink a failure is a whole run. */
const MAX_SHRINK_MS = 20_000;

/** The model itself is in the world. fast-check only decides which commands apply. */
type Command = fc.AsyncCommand<Selection, World>;

interface Selection {
  readonly allowed: ReadonlySet<string>;
  /** The number of commands that may still run. */
  left: number;
}

function commandOf([name, actions]: [string, fc.Arbitrary<Action>]): fc.Arbitrary<Command> {
  return actions.map(action => ({
    check: ({ allowed, left }) => allowed.has(name) && left > 0,
    async run(selection, world) {
      selection.left--;
      await action.run(world);
      // Followers wake up, and what the command has dropped becomes garbage.
      await new Promise(setImmediate);
    },
    toString: () => `\n  ${name} ${fc.stringify(action.arguments)}`,
  }));
}

const anySetup = fc.record({
  seed: fc.nat(),
  capacity: fc.constantFrom(4 * MIB, 6 * MIB, 8 * MIB, 10 * MIB),
  spills: fc.constantFrom(false, false, process.env.PLASMID_BACKEND !== "memory"),
  cacheCapacity: fc.constantFrom(2 * MIB, 16 * MIB),
  workers: fc.constantFrom(0, 0, 0, 1),
  first: shapeWithCollections,
  isFollowed: fc.boolean(),
  isLayered: fc.constantFrom(true, true, false),
  room: fc.option(anyRoom, { nil: undefined, freq: 3 }),
  // Random commands seldom merge while the store is just as full as `room` says.
  opening: fc.oneof(...Object.entries(MERGES).map(commandOf)),
  // Two features of few commands seldom meet among all the others.
  features: fc.oneof(
    { arbitrary: fc.subarray(FEATURE_NAMES, { minLength: 2, maxLength: 5 }), weight: 2 },
    { arbitrary: fc.subarray(FEATURE_NAMES, { minLength: 6 }), weight: 1 },
  ),
  /** The share of `maxCommands` that may run. */
  length: fc.constantFrom(0.1, 0.3, 1),
  omitted: fc.subarray(
    COMMANDS.map(([name]) => name),
    { maxLength: COMMANDS.length >> 2 },
  ),
  last: fc.record({ hasTraffic: fc.boolean(), shrinks: fc.boolean() }),
});

async function runOnce(
  world: World,
  setup: Generated<typeof anySetup>,
  commands: Iterable<Command>,
  maxCommands: number,
) {
  const names = setup.features.flatMap(feature => Object.keys(BY_NAME[feature].commands));
  const selection = { allowed: new Set(names).difference(new Set(setup.omitted)), left: setup.length * maxCommands };
  await start(world);
  for (const padding of [100, 40 * KIB]) await put(world, paddedShape(padding), { keepsRef: true });
  if (setup.features.includes("updates")) await openWithMerge(world, setup, selection);
  for (const feature of setup.features) await BY_NAME[feature].prepare?.(world);

  await fc.asyncModelRun(() => ({ model: selection, real: world }), commands);

  await saveAll(world, setup.last.hasTraffic);
  await world.checkAll();
  await freeEverything(world);
  await reboot(world, setup.last.shrinks);
}

async function openWithMerge(world: World, setup: Generated<typeof anySetup>, selection: Selection): Promise<void> {
  await put(world, setup.first, { name: "a" });
  if (setup.isFollowed) follow(world, "a");
  if (setup.isLayered)
    await updateInTurn(world, { target: "a", shape: "overwrite", count: 1, size: 1, seed: 0 }, false);
  if (setup.room) await fill(world, MIB, setup.room);
  await setup.opening.run(selection, world);
}

async function freeEverything(world: World): Promise<void> {
  const { store } = world;
  for (const feature of FEATURES) await feature.clear?.(world);
  for (const opened of world.process.opened.values()) (opened as Partial<Disposable>)[Symbol.dispose]?.();
  // Counters, limiters and the marks of loads last as long as the store.
  const left = () => [...store.objects().filter(({ structure, bytes }) => structure === undefined && bytes > 0)];
  if (await world.collectUntil(() => left().length === 0)) {
    const listed = store.objects().reduce((sum, { extent }) => sum + extent, 0);
    equal(store.stats().used, listed, "some space belongs to no object");
  } else {
    const rest = left();
    const isHeld = ({ thisProcess }: ObjectInfo) => thisProcess.hasViews || thisProcess.hasRefs;
    const isGarbage = rest.some(isHeld) && rest.every(info => isHeld(info) || info.contained > 0);
    if (!isGarbage || !world.excuseGarbage()) deepStrictEqual(rest, []);
  }
  // Files are removed in the background.
  if (store.stats().spilled === 0) await until(() => world.overflowFiles.length === 0);
  store.check();
}

export interface Limits {
  readonly numRuns: number;
  readonly maxCommands: number;
  /** No run starts after this time. Default: no limit. */
  readonly seconds?: number;
}

export async function runModel({ numRuns, maxCommands, seconds = Infinity }: Limits): Promise<void> {
  let deadline = performance.now() + seconds * 1000;
  let hasFailed = false;
  using _ = promptOverflow();
  const runs = { all: 0, withGarbage: 0 };
  const anyCommands = fc.commands(COMMANDS.map(commandOf), { maxCommands: SPARE_COMMANDS * maxCommands, size: "max" });
  const property = fc.property(anySetup, anyCommands, async (setup, commands) => {
    if (performance.now() > deadline) return;
    await using world = new World(setup, FEATURES);
    await runOnce(world, setup, commands, maxCommands).catch(error => {
      if (!hasFailed) deadline = performance.now() + MAX_SHRINK_MS;
      hasFailed = true;
      throw error;
    });
    runs.all++;
    if (world.hadGarbage) runs.withGarbage++;
  });
  await fc.assert(property, { numRuns, plugins: [fc.unbiased()] });
  // By chance, that happens in about one run of 30.
  ok(runs.withGarbage < 5 + runs.all / 6, `garbage survived in ${runs.withGarbage} of ${runs.all} runs`);
}
