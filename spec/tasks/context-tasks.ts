/** Tasks that report the AsyncLocalStorage value that they find, and leave one behind. */
import { AsyncLocalStorage } from "node:async_hooks";
import { Cache } from "../../src/cache/index.ts";
import { actor, Pool, task } from "./package.ts";
import type { Place } from "./waiting-tasks.ts";

export const request = new AsyncLocalStorage<string>();
// Only in workers, so that the tests themselves start without a value.
if (process.env.PLASMID_TASK_WORKER !== undefined) request.enterWith("import");

function exchange(): string {
  const found = request.getStore() ?? "none";
  request.enterWith("earlier call");
  return found;
}

export const plain = task(import.meta, "plain", (_item?: unknown) => exchange());

export const streamed = task(import.meta, "streamed", function* () {
  yield exchange();
});

export const parent = task(import.meta, "parent", () =>
  request.run("parent", async () => [await Pool.current.run(plain), request.getStore()]),
);

export const Reporter = actor(
  import.meta,
  "Reporter",
  class {
    readonly #atStart = exchange();

    report(): string[] {
      return [this.#atStart, exchange()];
    }
  },
);

const caches = new Map<string, Cache>();
const cacheAt = ([name, directory]: Place) => caches.getOrInsertComputed(name, () => Cache.open(name, { directory }));

export const cached = task(
  import.meta,
  "cached",
  async (place: Place, key: string, isRecursive: boolean): Promise<unknown> => {
    const cache = cacheAt(place);
    return await cache.getOrSet(key, async () => {
      if (isRecursive) return await cache.getOrSet(key, () => 0);
      return await Pool.current.store.get("missing", { timeout: 30 }).catch(() => 1);
    });
  },
);
