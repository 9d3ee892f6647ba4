// On Node.js, the arrays over the structures of an in-process store stay attached after their release.

import { expect, test } from "bun:test";
import { Cache } from "../../../src/cache/index.ts";
import { Channel } from "../../../src/channel/index.ts";
import { StoreClosedError } from "../../../src/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../fresh.ts";

cleanUpAfterEach();

test("a closed channel does not read the memory that its successor uses", () => {
  const store = freshStore();
  const closed = Channel.open(store, "a", { mode: "queue", capacity: 8 });
  closed.close();
  Channel.destroy(store, "a");
  using _next = Channel.open(store, "b", { mode: "fanout", capacity: 8 });
  expect(closed.options).toMatchObject({ mode: "queue", capacity: 8 });
});

test("a closed cache neither answers from its tables nor writes to them", async () => {
  const [name, options] = [freshName(), { directory, capacity: "4MiB", lifetime: "last-close" } as const];
  const closed = Cache.open<string>(name, { ...options, ttl: 1, grace: "1h" });
  using other = Cache.open<string>(name, options);
  closed.set("a", "old");
  await Bun.sleep(5);
  const pending = closed.getOrSet("a", () => new Promise(() => {})).catch(() => undefined);
  closed.close();
  const before = other.stats().total;
  await pending;
  expect(other.stats().total).toEqual(before);
  expect(() => closed.namespace("new").get("a")).toThrow(StoreClosedError);
  expect(() => closed.get("a")).toThrow(StoreClosedError);
});
