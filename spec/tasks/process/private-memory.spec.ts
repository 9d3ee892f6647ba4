import { expect, test } from "bun:test";
import { AppFolder, report } from "../app-folder.ts";

test("maxMemory counts what a worker allocates, but not the objects that it reads in place", async () => {
  using app = new AppFolder({
    "main.ts": `
      import { Pool, task } from "plasmid-store/tasks";
      const SIZE = 128 * 2 ** 20;
      const read = task(import.meta, "read", async (bytes, leaks) => {
        if (leaks) globalThis.leaked = bytes.slice();
        else bytes.indexOf(2);
        await Bun.sleep(150); // A worker measures its memory every 100 ms.
        return process.pid;
      });
      if (import.meta.main) {
        await using pool = await Pool.open("memory", { workers: 1, maxMemory: SIZE, capacity: "160MiB" });
        const bytes = pool.store.put(new Uint8Array(SIZE).fill(1));
        const pids = [];
        for (const leaks of [false, false, true]) pids.push(await pool.get(read.submit(bytes, leaks)));
        // The result is ready before the worker has reported its memory.
        while ((await pool.get(read.submit(new Uint8Array(1), false))) === pids[0]);
        ${report("new Set(pids).size")}
      }`,
  });
  expect((await app.run(["main.ts"])).result).toBe(1);
}, 60_000);
