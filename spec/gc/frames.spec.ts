import { expect, test } from "bun:test";
import { budgetOf } from "../../src/gc/policy.ts";
import { nextTurn } from "../../src/runtime/time/clock.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { type Body, startProcess } from "../store/process.ts";
import { runText, unbundled } from "../support/program.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;

test.each([
  [1, 1024, Infinity, 32],
  [6, 1024, Infinity, 72],
  [12, 1024, Infinity, 96],
  [6, 256, Infinity, 32],
  [6, 64, Infinity, 16],
  [1, 8, Infinity, 4],
  [6, 1024, 40, 40],
  [6, 1024, 0, 16],
])("frames of %d MiB in %d MiB, after %d MiB, get a budget of %d MiB", (frame, capacity, recently, budget) => {
  expect(budgetOf(frame * MIB, capacity * MIB, recently * MIB)).toBe(budget * MIB);
});

const FRAMES = 150;

const reader: Body<[string, string, string, number]> = async ({ plasmid, say }, name, directory, way, count) => {
  using store = plasmid.Store.open(name, { directory });
  const first = await store.get<Uint8Array>("0");
  say(first[0]);
  for (let i = 1; i < count; i++) {
    await store.wait([`${i}`]);
    say(way === "get" ? (await store.get<Uint8Array>(`${i}`))[0] : store.lease<Uint8Array>(`${i}`).use(([x]) => x));
  }
  say(store.stats().forcedYoungCollections);
  say(first.every(byte => byte === 0));
};

test.each(["get", "use"])("with %s, only the reader collects, and at most once per budget", async way => {
  const store = freshStore({ capacity: "256MiB" });
  const child = startProcess(reader, store.name, directory, way, FRAMES);
  const frame = new Uint8Array(2 * MIB);
  for (let i = 0; i < FRAMES; i++) {
    store.put(frame.fill(i), { name: `${i}` });
    expect(await child.line()).toBe(`${i}`);
    store.free(`${i}`);
  }
  // On a slow machine, the budget is 16 MiB, and idle readers also collect.
  expect(Number(await child.line())).toBeLessThan(FRAMES / 3);
  expect(await child.line()).toBe("true");
  expect(store.stats()).toMatchObject({ forcedCollections: 0, forcedYoungCollections: 0 });
  expect(store.stats().committed).toBeLessThan(160 * MIB);
});

test("reading one object again and again is no stream", async () => {
  const store = freshStore({ capacity: "256MiB" });
  using ref = store.put(new Uint8Array(20 * MIB), { name: "frame" });
  for (let i = 0; i < 50; i++) {
    store.lease(ref).use(view => view.length);
    await nextTurn();
  }
  expect([store.internals.gc.frames.isFlowing, store.stats().forcedYoungCollections]).toEqual([false, 0]);
});

// Canary for `delayEngine`.
test("a buffer without memory delays the engine's collections", async () => {
  const path = (file: string) => JSON.stringify(Bun.resolveSync(`../../src/${file}`, import.meta.dir));
  const collected = async (budget: number) => {
    const { stdout, stderr } = await runText(
      `
      import { releaseWeakRefs } from "bun:jsc";
      import { delayEngine } from ${path("gc/thread.ts")};
      import { placeholderBuffer } from ${path("runtime/core/ffi.ts")};
      delayEngine(${budget});
      Bun.gc(true);
      const weak = Array.from({ length: 100 }, () => new WeakRef({}));
      releaseWeakRefs();
      for (let i = 0; i < 16; i++) placeholderBuffer(${8 * MIB}) && Bun.sleepSync(1);
      console.log(weak.some(each => each.deref() === undefined));`,
      undefined,
      unbundled,
    );
    expect(stderr).toBe("");
    return stdout.includes("true");
  };
  expect([await collected(256 * MIB), await collected(0)]).toEqual([false, true]);
});

test.each([
  ["a stream has ended", "delayEngine(2 ** 24)"],
  ["a thread holds actor proxies, but creates none", "watchProxies({ created: 1, live: 1 })"],
])("a full collection follows once %s", async (_, start) => {
  const thread = JSON.stringify(Bun.resolveSync("../../src/gc/thread.ts", import.meta.dir));
  const program = `
    import { delayEngine, lastRuns, NO_RUN, watchProxies } from ${thread};
    ${start};
    while (lastRuns.full === NO_RUN) await Bun.sleep(50);
    console.log("collected");`;
  expect(await runText(program, undefined, unbundled)).toMatchObject({ stdout: "collected\n", stderr: "" });
});
