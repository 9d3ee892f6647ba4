import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { Pool } from "../../src/tasks/index.ts";
import { cleanUpAfterEach, directory, freshName, sameStore } from "../store/fresh.ts";
import { Child } from "../store/process.ts";
import { removeFoldersAfterEach, spillFolder } from "../store/spill-folder.ts";
import { resize } from "../tasks/burst-tasks.ts";
import { installForTests } from "./installed.ts";
import { env } from "./live.ts";
import { releaseOf } from "./releases.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

const MIB = 2 ** 20;
const release = releaseOf("0.6");

describe.skipIf(!release.runs)("0.6 and overflow files", () => {
  const installed = installForTests(release);

  /** Starts a process of 0.6. Returns a function that evaluates an expression there, in which `open()` is the store. */
  function startOld(name: string): (code: string) => Promise<string> {
    const program = `
      const { ObjectRef, Store } = await import(${JSON.stringify(join(installed.path, "src/index.ts"))});
      let store;
      const open = () => (store ??= Store.open(${JSON.stringify(name)}, { directory: ${JSON.stringify(directory)} }));
      for await (const line of console) try { console.log(String(eval(line))); } catch (error) { console.log(error.name); }`;
    const child = new Child([process.execPath, "-e", program], env);
    return code => child.ask(code);
  }

  test("0.6 reads them and spills nothing, and is kept out once the store spills", async () => {
    const name = freshName();
    await using pool = await Pool.open(name, { capacity: 8 * MIB, lifetime: "last-close", directory, workers: 1 });
    const early = startOld(name);
    await early("open().name");
    const refs = Array.from({ length: 12 }, (_, i) => resize.submit(Uint8Array.of(i), MIB));
    await pool.store.wait(refs);
    const { spilled } = pool.store.stats();
    const readLast = `open().getSync(ObjectRef.parse("${refs.at(-1)}")).at(-1)`;
    for (const old of [early, startOld(name)]) {
      expect(await old(readLast)).toBe("11");
      expect(await old(`open().put(new Uint8Array(${2 * MIB}))`)).toBe("StoreFullError");
      expect(await old("open().check(), open().stats().recoveredTotal")).toBe("0");
    }
    expect(pool.store.stats().spilled).toBe(spilled);

    const spilling = sameStore(pool.store, { spill: spillFolder() });
    const puts = refs.map((_, i) => spilling.put(new Uint8Array(MIB).fill(i)));
    expect(await startOld(name)("open().name")).toBe("VersionError");
    expect(await early(readLast)).toBe("11");
    // A process that was attached already cannot see the spill files, but must not declare their objects lost.
    for (const [i, ref] of puts.entries())
      expect([`${i}`, "SpillError", "StoreFullError"]).toContain(
        await early(`open().getSync(ObjectRef.parse("${ref}"))[0]`),
      );
    await early("Bun.gc(true), open().stats().used");
    for (const [i, ref] of [...refs, ...puts].entries()) expect(spilling.getSync(ref)[0]).toBe(i % 12);
    spilling.check();
  });
});
