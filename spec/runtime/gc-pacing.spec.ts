// Canary: if the first test fails, this Bun no longer counts large buffers as heap. Review noteGarbage in src/gc.

import { expect, test } from "bun:test";
import { join } from "node:path";
import { runText } from "../support/program.ts";

/** Returns the growth in MiB of a process that holds a large buffer and creates about 100 MiB of garbage. */
async function growth(isPaced: boolean): Promise<number> {
  const { stdout } = await runText(`
    import { noteGarbage } from ${JSON.stringify(join(import.meta.dir, "../../src/gc/thread.ts"))};
    globalThis.untouched = new Uint8Array(2 ** 28);
    Bun.gc(true);
    const before = process.memoryUsage.rss();
    for (let i = 0; i < 100_000; i++) {
      globalThis.garbage = new Array(128).fill(i);
      if (${isPaced}) noteGarbage(1024);
    }
    console.log((process.memoryUsage.rss() - before) / 2 ** 20);`);
  return Number.parseFloat(stdout);
}

test("garbage piles up beside a large buffer", async () => {
  expect(await growth(false)).toBeGreaterThan(80);
});

test("paced collections remove it", async () => {
  expect(await growth(true)).toBeLessThan(60);
});
