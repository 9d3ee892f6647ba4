/** Calls of a pool. Their results are ordinary objects of the model, and overflow to files if the store is full. */
import { deepStrictEqual } from "node:assert/strict";
import type { ObjectRef } from "../../../src/index.ts";
import { OVERFLOW_DELAY_MS } from "../../../src/store/timeouts.ts";
import { Pool } from "../../../src/tasks/index.ts";
import fc from "../../support/fast-check.ts";
import { directory } from "../fresh.ts";
import { echo } from "./call-tasks.ts";
import { MAX_CAPACITY } from "./snapshots.ts";
import { build, KIB, MIB, newTruth, paddedShape, type Value } from "./values.ts";
import { command, type Feature, type World } from "./world.ts";

/** Even a call that overflows needs a few small objects. */
const CALL_BYTES = 64 * KIB;

/** Shortens this process's wait before a call overflows, until the end of the block. */
export function promptOverflow(): Disposable {
  const before = { ...OVERFLOW_DELAY_MS };
  Object.assign(OVERFLOW_DELAY_MS, { stalled: 50, spilling: 50 });
  return { [Symbol.dispose]: () => void Object.assign(OVERFLOW_DELAY_MS, before) };
}

/** Returns undefined if the store may be too full for a call, or can't overflow. */
async function poolOf(world: World): Promise<Pool | undefined> {
  if (!world.store.shared || !world.fits(CALL_BYTES)) return undefined;
  world.process.pool ??= await Pool.open(world.name, { directory, workers: world.config.workers });
  return world.process.pool;
}

/** Keeps the results of calls, until `count` of them are on disk. */
async function holdResults(world: World, padding: number, count: number): Promise<void> {
  const pool = await poolOf(world);
  const spilled = () => world.store.stats().spilled;
  const goal = spilled() + count;
  // A reboot loads whatever the other commands pin into memory.
  const bytes = Math.min(world.capacity + count * padding, MAX_CAPACITY / 2 - world.occupied.bytes);
  for (let left = bytes; pool !== undefined && left > padding && spilled() < goal; left -= padding) {
    using scope = new DisposableStack();
    const truth = newTruth(
      world.newId(),
      { ...paddedShape(padding), seed: world.random(1000), children: 1 },
      world.kept,
    );
    const value = build(truth, child => scope.use(pool.store.parse(child.ref!)));
    using result = (await echo.with({ pool }).submitAsync(value)) as ObjectRef<Value>;
    await pool.store.wait([result]);
    truth.ref = `${result}`;
    world.process.refs.set(truth, world.store.parse(truth.ref));
    world.checkObjects([truth], new Set(truth.children));
  }
}

export const calls: Feature = {
  commands: {
    "hold results": command(
      fc.tuple(fc.constantFrom(128 * KIB, 128 * KIB, MIB), fc.constantFrom(1, 4)),
      (world, given) => holdResults(world, ...given),
    ),

    "drop all refs": command(fc.constant(null), ({ process }) => {
      for (const ref of process.refs.values()) ref[Symbol.dispose]();
      process.refs.clear();
    }),

    "call with more than the store holds": command(fc.nat(255), async (world, byte) => {
      const pool = await poolOf(world);
      if (pool === undefined || world.capacity > 10 * MIB) return;
      const large = new Uint8Array(world.capacity + MIB).fill(byte);
      const result = (await pool.run(echo, large)) as Uint8Array;
      deepStrictEqual([result.length, result[0], result.at(-1)], [large.length, byte, byte]);
    }),
  },

  prepare: world => holdResults(world, 256 * KIB, 2),

  async clear({ process }) {
    await process.pool?.close();
    process.pool = undefined;
  },
};
