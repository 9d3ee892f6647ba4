import { expect, test } from "bun:test";
import type { Cache } from "../../src/cache/index.ts";
import { repetitions } from "../store/fresh.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { cleanUpAfterEach, freshCache, sameCache } from "./caches.ts";

cleanUpAfterEach();

const KEYS = ["a", "b", "long".repeat(200)];
const TAGS = ["x", "y"];
const SPACES = ["", "n", "n/m"];

interface Known {
  value: unknown;
  tags: readonly string[];
  isStale: boolean;
}

const key = fc.constantFrom(...KEYS);
const tag = fc.constantFrom(...TAGS);
const step = fc.record({
  /** The thread's cache, and the namespace in it. */
  user: fc.nat(2),
  space: fc.constantFrom(...SPACES),
  act: fc.oneof(
    fc.record({ kind: fc.constant("set" as const), key, value: fc.anything({ maxDepth: 1 }), tags: fc.subarray(TAGS) }),
    fc.record({ kind: fc.constantFrom("get", "delete", "expire", "entry", "compute") as fc.Arbitrary<"get">, key }),
    fc.record({ kind: fc.constant("untag" as const), tag }),
    fc.record({ kind: fc.constant("expireTag" as const), tag }),
    fc.record({ kind: fc.constant("clear" as const) }),
    fc.record({ kind: fc.constant("keys" as const) }),
  ),
});

test("a cache of several threads and namespaces agrees with a map", async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 5, maxLength: 60 }), async steps => {
      const first = freshCache({ grace: "1h" });
      const users = [first, sameCache(first, { grace: "1h" }), sameCache(first, { grace: "1h", decoded: "shared" })];
      const known = new Map<string, Known>();
      const within = (space: string) => [...known.keys()].filter(id => id.startsWith(space));
      for (const { user, space, act } of steps) {
        const cache = space
          .split("/")
          .reduce<Cache>((one, name) => (name === "" ? one : one.namespace(name)), users[user]!);
        const id = "key" in act ? `${space}:${act.key}` : "";
        const now = known.get(id);
        const fresh = now?.isStale === false ? now : undefined;
        if (act.kind === "set") {
          cache.set(act.key, act.value, { tags: act.tags });
          known.set(id, { value: act.value, tags: act.tags, isStale: false });
        } else if (act.kind === "untag") {
          cache.deleteByTag(act.tag);
          for (const one of within(space)) if (known.get(one)!.tags.includes(act.tag)) known.delete(one);
        } else if (act.kind === "expireTag") {
          cache.expireByTag(act.tag);
          for (const one of within(space)) if (known.get(one)!.tags.includes(act.tag)) known.get(one)!.isStale = true;
        } else if (act.kind === "clear") {
          cache.clear();
          for (const one of within(space)) known.delete(one);
        } else if (act.kind === "keys") {
          const expected = KEYS.filter(one => known.get(`${space}:${one}`)?.isStale === false);
          expect([...cache.keys()].sort()).toEqual(expected.sort());
        } else {
          await check(cache, act.kind, act.key, now, fresh);
          if (act.kind === ("delete" as string)) known.delete(id);
          if (act.kind === ("expire" as string) && now) now.isStale = true;
          if (act.kind === ("compute" as string) && !fresh)
            known.set(id, { value: "computed", tags: [], isStale: false });
        }
      }
      for (const cache of users) cache.close();
    }),
    { numRuns: repetitions(scaled(50, 300)) },
  );
});

async function check(cache: Cache, kind: string, key: string, now: Known | undefined, fresh: Known | undefined) {
  if (kind === "get") expect(cache.get(key)).toEqual(fresh?.value as never);
  if (kind === "delete") expect(cache.delete(key)).toBe(now !== undefined);
  if (kind === "expire") expect(cache.expire(key)).toBe(now !== undefined);
  if (kind === "entry") {
    const entry = cache.entry(key);
    expect(entry && { value: entry.value, isStale: entry.isStale }).toEqual(
      now && ({ value: now.value, isStale: now.isStale } as never),
    );
  }
  if (kind === "compute")
    expect(await cache.getOrSet(key, async (): Promise<unknown> => "computed")).toEqual(
      (fresh ?? { value: "computed" }).value,
    );
}
