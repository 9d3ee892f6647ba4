/** Jobs whose data exceeds the memory of three nodes, while each task fits into one store. */

import { afterAll, afterEach, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { checkSorted, sort } from "../../../perf/cluster/sort.ts";
import { root } from "../../../scripts/paths.ts";
import type { ObjectRef } from "../../../src/index.ts";
import { type ConnectedPool, Pool } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { PATIENT, TestCluster } from "../cluster.ts";
import { addBlocks, addNested, block, holdBlock, joinBlocks } from "../shuffle-tasks.ts";

const CAPACITY = scaled(4, 32) * 2 ** 20;
const TASKS = scaled(6, 12);
const FETCH_SPACE_MS = scaled(700, PATIENT.fetchSpaceMs);

setDefaultTimeout(scaled(120_000, 300_000));

describe.skipIf(withoutDirectory)("on three small nodes that spill", () => {
  let disk: ReturnType<typeof temporaryFolder>;
  let cluster: TestCluster;
  let pool: ConnectedPool;
  /** An object on each node. */
  let places: ObjectRef[];
  const connect = (node: number) => Pool.connect("main", { directory: cluster.nodes[node]!.folder.path });

  beforeAll(async () => {
    disk = temporaryFolder("shuffles");
    const options = ["--capacity", String(CAPACITY), "--workers", "2", "--modules", root, "--spill", disk.path];
    cluster = await TestCluster.start(3, options, { timeouts: { ...PATIENT, fetchSpaceMs: FETCH_SPACE_MS } });
    pool = await connect(0);
    places = cluster.nodes.map(({ store }) => pool.store.parse(String(store.put(0, { pin: true }))));
  }, 60_000);
  afterEach(() => void Bun.gc(true));
  afterAll(async () => {
    await pool?.close();
    await cluster?.[Symbol.asyncDispose]();
    disk?.[Symbol.dispose]();
  });

  /** Creates blocks on all nodes in turn, with these shares of a store. Block `i` is filled with `i + 1`. */
  const blocks = (shares: number[], first = 0) =>
    shares.map((share, i) =>
      block.with({ near: places[(first + i) % 3]! }).submit(Math.floor(share * CAPACITY), i + 1),
    );
  const onEachNode = <T>(submit: (near: ObjectRef, i: number) => T) =>
    Array.from({ length: TASKS }, (_, i) => submit(places[i % 3]!, i));

  test("a sort of twice their memory finishes", async () => {
    const options = { bytes: 5.9 * CAPACITY };
    checkSorted(await sort(pool, options), options);
  });

  test("programs on all nodes sort skewed data at once", async () => {
    const sorts = cluster.nodes.map(async (_, seed) => {
      await using own = await connect(seed);
      // The first partition takes 43% of a store, and so does its sorted copy.
      const options = { bytes: 1.35 * CAPACITY, skew: 3, seed };
      checkSorted(await sort(own, options), options);
    });
    await Promise.all(sorts);
  });

  test.each([
    ["many arguments that fill 90%", Array(9).fill(0.1)],
    ["unequal arguments that fill 85%", [0.01, 0.5, 0.02, 0.3, 0.02]],
    ["one argument that fills 90%", [0.9]],
  ])("tasks finish with %s of a store", async (_, shares: number[]) => {
    const sums = onEachNode((near, i) => addBlocks.with({ near }).submit(...blocks(shares, i + 1)));
    expect(await pool.store.get(sums)).toEqual(sums.map(() => (shares.length * (shares.length + 1)) / 2));
  });

  test("tasks finish if their results fill the rest of the store", async () => {
    const joined = onEachNode((near, i) => joinBlocks.with({ near }).submit(...blocks([0.15, 0.15, 0.15], i)));
    const sums = joined.map((ref, i) => addBlocks.with({ near: places[(i + 1) % 3]! }).submit(ref));
    expect(await pool.store.get(sums)).toEqual(sums.map(() => 6));
  });

  test("tasks finish if they get the objects themselves", async () => {
    const inputs = onEachNode((_, i) => blocks(Array(7).fill(0.1), i));
    const sums = onEachNode((near, i) => addNested.with({ near }).submit(inputs[i]!));
    expect(await pool.store.get(sums)).toEqual(sums.map(() => 28));
  });
});

test.skipIf(withoutDirectory)(
  "without spilling or overflow, a fetch waits for the space that a long task occupies",
  async () => {
    const options = ["--capacity", String(CAPACITY), "--workers", "2", "--modules", root, "--no-overflow"];
    await using cluster = await TestCluster.start(1, options, {
      timeouts: { ...PATIENT, fetchSpaceMs: FETCH_SPACE_MS },
    });
    const [node, other] = [cluster.nodes[0]!, await cluster.add(["--capacity", String(2 * CAPACITY)])];
    await cluster.untilComplete();
    await using pool = await Pool.connect("main", { directory: node.folder.path });
    const [first, second] = [1, 2].map(value =>
      pool.store.parse<Uint8Array>(
        String(other.store.put(new Uint8Array(Math.floor(0.6 * CAPACITY)).fill(value), { pin: true })),
      ),
    );
    const long = holdBlock.with({ near: pool.store.put(0) }).submit(first!, 2 * FETCH_SPACE_MS);
    await until(() => pool.store.holders(first!).some(({ kind }) => kind === "lease"));
    expect(await pool.store.get([long, addNested.submit([second!])])).toEqual([1, 2]);
  },
  60_000,
);
