/** Starts from a snapshot that go less smoothly. spec/snapshot/boots.spec.ts adds real processes and kills. */
import { deepStrictEqual, equal, ok } from "node:assert/strict";
import { readFileSync } from "node:fs";
import { Store } from "../../../src/index.ts";
import { load } from "../../../src/snapshot/index.ts";
import { keptIn, warnings } from "../../snapshot/support.ts";
import fc from "../../support/fast-check.ts";
import { directory } from "../fresh.ts";
import { fileOf, MAX_CAPACITY, reboot, resize, saveAll } from "./snapshots.ts";
import { MIB } from "./values.ts";
import { command, type Feature, type World } from "./world.ts";

async function writeEarly(world: World, isDuring: boolean): Promise<void> {
  using _ = warnings();
  const options = { name: "early" };
  if (!world.attempt(world.fits(1000), () => world.store.put("saved".repeat(100), options)[Symbol.dispose]())) return;
  await saveAll(world);
  const contents = readFileSync(fileOf(world));
  await reboot(world, false, async () => {
    using other = Store.open(world.name, { directory });
    const loading = isDuring ? load(world.store, fileOf(world), { once: true }) : undefined;
    other.put("new", options);
    await (loading ?? load(world.store, fileOf(world), { once: true }));
    equal(other.peek("early"), "new");
    other.free("early");
  });
  await saveAll(world);
  ok(
    keptIn(world.snapshots).some(kept => kept.equals(contents)),
    "a save has destroyed the only copy of a pinned object",
  );
}

async function outgrow(world: World): Promise<void> {
  using _ = warnings();
  const { capacity, store } = world;
  if (!store.shared || 2 * capacity + MIB > Math.min(MAX_CAPACITY, 20 * MIB)) return;
  resize(world, 2 * capacity + MIB);
  store.put(new Uint8Array(capacity), { name: "added" })[Symbol.dispose]();
  await saveAll(world);
  world.capacity = capacity;
  await reboot(world, false, async () => {
    await load(world.store, fileOf(world), { once: true });
    ok(world.store.free("added"));
  });
  await saveAll(world);
}

async function clearNamespace(world: World, key: string): Promise<void> {
  const spaces = () => ["cleared", "other"].map(name => world.cache.namespace<string>(name));
  for (const space of spaces()) space.set(key, "value");
  spaces()[0]!.clear();
  await saveAll(world);
  await reboot(world, false);
  const [cleared, other] = spaces().map(space => space.has(key));
  deepStrictEqual({ cleared, other: other || world.model.mayLack.cache }, { cleared: false, other: true });
}

export const starts: Feature = {
  commands: {
    "start from a snapshot": fc.oneof(
      command(fc.boolean(), writeEarly),
      command(fc.constant("outgrown"), outgrow),
      command(fc.constantFrom("short", "long".repeat(200)), clearNamespace),
    ),
  },
};
