// The value that soak.spec.ts updates, and the processes that change and check it.
import { writeSync } from "node:fs";
import { SharedMap, SharedSet } from "../../src/collections/index.ts";
import { Store } from "../../src/index.ts";
import { type Random, randomFrom } from "../support/random.ts";

/** Each account has an amount. `index` has a key for each, and `total` is their sum. */
export interface Ledger {
  readonly map: SharedMap<string, { amount: number; note: string }>;
  readonly index: SharedSet<[amount: number, account: string]>;
  readonly total: number;
  /** The number of updates by each updater that has ever run. */
  readonly counts: Readonly<Record<string, number>>;
}

export const NAME = "ledger";
const ACCOUNTS = 3000;

export function newLedger(): Ledger {
  const accounts = Array.from({ length: ACCOUNTS }, (_, i) => `account ${i}`);
  return {
    map: SharedMap.from(accounts.map(account => [account, { amount: 1, note: `opened as ${account}` }] as const)),
    index: SharedSet.from(
      accounts.map((account): [number, string] => [1, account]),
      { sorted: true },
    ),
    total: ACCOUNTS,
    counts: {},
  };
}

/** Most changes add a small layer, and some cause a full merge. */
function changed({ map, index, total, counts }: Ledger, updater: string, random: Random): Ledger {
  const length = 1 + random([3, 3, 3, 40, 40, 600][random(6)]!);
  const accounts = [...new Set(Array.from({ length }, () => `account ${random(1.2 * ACCOUNTS)}`))];
  const old = accounts.flatMap((account): [number, string][] =>
    map.has(account) ? [[map.getIn(account, "amount")!, account]] : [],
  );
  const added = accounts.filter(() => random(5) > 0).map((account): [number, string] => [random(1000), account]);
  const sum = (keys: [number, string][]) => keys.reduce((all, [amount]) => all + amount, 0);
  return {
    map: map
      .without(accounts.filter((_, i) => i % 2 === 0 || !added.some(([, account]) => account === accounts[i])))
      .with(added.map(([amount, account]) => [account, { amount, note: updater }] as const)),
    index: index.without(old).with(added),
    total: total - sum(old) + sum(added),
    counts: { ...counts, [updater]: (counts[updater] ?? 0) + 1 },
  };
}

/** @throws if the version is not whole */
export function check({ map, index, total }: Ledger): void {
  let [indexed, listed, previous] = [0, 0, 0];
  for (const [amount, account] of index) {
    if (amount < previous || map.getIn(account, "amount") !== amount) throw new Error(`${account} is indexed wrongly`);
    indexed += amount;
    previous = amount;
  }
  for (const { amount } of map.values()) listed += amount;
  if (map.size !== index.size || indexed !== total || listed !== total)
    throw new Error(`${map.size} accounts have ${listed} and ${index.size} keys have ${indexed}, instead of ${total}`);
}

/** Yields the versions that a process sees, in one of the five ways. */
async function* versions(store: Store, role: string, id: string, random: Random): AsyncGenerator<Ledger> {
  if (role === "follow") yield* store.follow<Ledger>(NAME) as AsyncIterable<Ledger>;
  const current = role === "current" ? await store.current<Ledger>(NAME).ready : undefined;
  const change = (old: Ledger | undefined) => changed(old!, id, random);
  for (; ; await Bun.sleep(0)) {
    if (role === "update") yield store.update(NAME, change);
    else if (role === "updateAsync") yield store.updateAsync(NAME, change);
    else yield current?.value ?? store.get<Ledger>(NAME);
  }
}

// Runs until it is killed, and prints the number of its steps after each.
if (import.meta.main) {
  const [name, directory, role, id] = process.argv.slice(2) as [string, string, string, string];
  const store = Store.open(name, { directory, mustExist: true, fullTimeout: 30_000 });
  let [steps, latest] = [0, 0];
  for await (const ledger of versions(store, role, id, randomFrom(Number(id)))) {
    const updates = Object.values(ledger.counts).reduce((sum, count) => sum + count, 0);
    if (updates < latest) throw new Error(`version ${updates} came after ${latest}`);
    latest = updates;
    if (!role.startsWith("update")) check(ledger);
    writeSync(1, `${++steps}\n`);
    // Leave most of the CPU to the updaters.
    if (!role.startsWith("update")) await Bun.sleep(20);
  }
}
