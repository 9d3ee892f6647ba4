import { afterAll, beforeAll, expect, test } from "bun:test";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { installNode } from "../../scripts/node/install.ts";
import { Channel } from "../../src/channel/index.ts";
import { SharedMap } from "../../src/collections/index.ts";
import { listLocks } from "../../src/sync/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { Child } from "../store/process.ts";
import { linkForNode } from "../support/package.ts";
import { temporaryFolder, unbundled } from "../support/program.ts";
import { until } from "../support/until.ts";

cleanUpAfterEach();

const project = temporaryFolder("mixed");
const script = join(project.path, "peer.mts");
const programs = { bun: process.execPath, node: await installNode() };

beforeAll(async () => {
  await linkForNode(project.path);
  copyFileSync(join(import.meta.dir, "peer.ts"), script);
}, 60_000);
afterAll(() => project[Symbol.dispose]());

const ask = async (child: Child, command: string): Promise<unknown> => JSON.parse(await child.ask(command));

test.each([
  ["node", "bun"],
  ["bun", "node"],
] as const)(
  "%s and %s share objects, a map, a cache, a channel and a lock, while the first is killed",
  async (dying, living) => {
    const store = freshStore();
    const accounts = Array.from({ length: 1000 }, (_, i) => [`a${i}`, 10] as const);
    store.put(SharedMap.from<string, number>([...accounts, ["bun", 0], ["node", 0]]), {
      name: "accounts",
      pin: "name",
    });
    const start = (runtime: keyof typeof programs) =>
      new Child([programs[runtime], script, store.name, directory], unbundled);
    const [victim, survivor] = [start(dying), start(living)];
    const askBoth = (command: string) => Promise.all([victim, survivor].map(child => ask(child, command)));

    await askBoth("share");
    expect(await askBoth("hasPage")).toEqual([true, true]);
    expect(await askBoth("read")).toEqual([living, dying].map(other => [other, 75_000, 7, `from ${other}`]));
    expect(await askBoth("hasPage")).toEqual([false, false]);

    await ask(victim, "hold");
    await ask(survivor, "wait");
    await until(() => listLocks(store)[0]?.waiters.length === 1);
    await ask(victim, "churn");
    expect(await ask(survivor, "follow")).toEqual([10_000]);
    await victim.kill();

    expect(await ask(survivor, "result")).toEqual([["job", 2], true, `by ${living}`]);
    expect(await ask(survivor, "transfer")).toBe(101);
    // The victim may have died between an update and its message.
    using updates = Channel.open<number>(store, "updates");
    const count = store.peek<SharedMap<string, number>>("accounts")!.get(dying)!;
    expect(count - 100 - updates.length).toBeWithin(0, 2);
    store.check();
  },
);
