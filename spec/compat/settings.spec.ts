import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { CapacityError, type OpenOptions, SpillOptionsError } from "../../src/index.ts";
import { DEFAULTS } from "../../src/store/options.ts";
import { cleanUpAfterEach, directory, freshName, freshStore, sameStore } from "../store/fresh.ts";
import { Child } from "../store/process.ts";
import { removeFoldersAfterEach, spillFolder } from "../store/spill-folder.ts";
import { notAdopted } from "../store/warnings.ts";
import { installForTests } from "./installed.ts";
import { env } from "./live.ts";
import { releaseOf } from "./releases.ts";

// 0.3 knows nothing of settings that a store adopts.

cleanUpAfterEach();
removeFoldersAfterEach();

const MIB = 2 ** 20;
const release = releaseOf("0.3");

describe.skipIf(!release.runs)("0.3 and adopted settings", () => {
  const installed = installForTests(release);

  /** Starts a process of 0.3. Returns a function that evaluates an expression there, in which `open()` is the store. */
  function startOld(name: string): (code: string) => Promise<string> {
    const program = `
      const { Store } = await import(${JSON.stringify(join(installed.path, "src/index.ts"))});
      let store;
      const open = () => (store ??= Store.open(${JSON.stringify(name)}, { directory: ${JSON.stringify(directory)} }));
      for await (const line of console) try { console.log(String(eval(line))); } catch (error) { console.log(error.name); }`;
    const child = new Child([process.execPath, "-e", program], env);
    return code => child.ask(code);
  }

  test("a store that 0.3 created does not adopt settings", async () => {
    const name = freshName();
    await startOld(name)("open().name");
    const [store, warnings] = await notAdopted(() => freshStore({ capacity: undefined, maxObjects: 100 }, name));
    expect([store.stats().maxObjects > 100, warnings]).toEqual([true, []]);
    expect(() => sameStore(store, { capacity: "2MiB" })).toThrow(CapacityError);
    expect(() => sameStore(store, { spill: spillFolder() })).toThrow(SpillOptionsError);
  });

  test("0.3 can use a store that has adopted a capacity and an object limit", async () => {
    const store = freshStore({ capacity: undefined });
    sameStore(store, { capacity: "1MiB", maxObjects: 6000 }).putMany(new Array(5000).fill(0), { pin: true });
    const old = startOld(store.name);
    expect(
      await old("open().putMany(new Array(2000).fill(0), { pin: true }), open().check(), open().stats().capacity"),
    ).toBe(`${MIB}`);
    store.check();
    expect(store.stats()).toMatchObject({ objects: 7000, recoveredTotal: 0 });
  });

  test("while 0.3 has a store open, the store can grow, but cannot shrink or start to spill", async () => {
    for (const [mib, unmet] of [
      [8, ": spill is off"],
      [2, `: capacity is ${4 * MIB} bytes, not ${2 * MIB}; spill is off`],
    ] as const) {
      const store = freshStore({ capacity: undefined, [DEFAULTS]: { capacity: 4 * MIB } } as OpenOptions);
      const old = startOld(store.name);
      await old("open().name");
      const [, warnings] = await notAdopted(() => sameStore(store, { capacity: mib * MIB, spill: spillFolder() }));
      expect(warnings).toEqual([expect.stringContaining(unmet)]);
      expect(await old("open().check(), open().stats().capacity")).toBe(`${Math.max(4, mib) * MIB}`);
    }
  });

  test("0.3 cannot open a store that has adopted spilling", async () => {
    const store = freshStore();
    sameStore(store, { spill: spillFolder() });
    expect(await startOld(store.name)("open().name")).toBe("VersionError");
  });
});
