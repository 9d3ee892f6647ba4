import { expect, test } from "bun:test";
import { Cache } from "../../src/cache/index.ts";
import { Store } from "../../src/index.ts";
import { listLocks, RateLimiter } from "../../src/sync/index.ts";
import { TestFolder } from "../server/serve.ts";
import { until } from "../support/until.ts";
import { isAllowed, shiftedBy, startProgram } from "./container.ts";

// The kernel refuses to shift a clock to before the boot, so the negative offset is small.
for (const [direction, seconds] of [
  ["ahead", 86_400],
  ["behind", -10],
] as const) {
  test.skipIf(!isAllowed(shiftedBy(seconds)))(
    `a process whose clocks are ${direction} shares times correctly`,
    async () => {
      using folder = new TestFolder();
      using store = Store.open("main", { directory: folder.path, capacity: "16MiB" });
      using cache = Cache.open<number>("pages", { directory: folder.path, capacity: "4MiB" });
      await using shifted = startProgram(shiftedBy(seconds), folder.path);

      const before = store.internals.node.uptimeMs();
      expect(await shifted.call("uptimeMs")).toBeWithin(before, store.internals.node.uptimeMs());

      const limiter = new RateLimiter(store, "api", { limit: 3, window: "1h", keys: 16 });
      const uses = [limiter.take("user"), await shifted.call("take"), limiter.take("user")];
      uses.push(await shifted.call("take"), limiter.take("user"));
      expect(uses.map(({ ok }) => ok)).toEqual([true, true, true, false, false]);

      cache.set("here", 1, { ttl: "1h" });
      await shifted.call("set", "there", "1h");
      expect([await shifted.call("get", "here"), cache.get("there")]).toEqual([1, 1]);
      await shifted.call("set", "short", "1ms");
      await until(() => cache.get("short") === undefined);

      const start = performance.now();
      await shifted.call("lock", 1000);
      // The core rounds both times down to milliseconds.
      expect(listLocks(store)[0]!.owners[0]!.ms).toBeLessThan(performance.now() - start + 2);
    },
  );
}
