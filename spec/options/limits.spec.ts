/** An error about a limit states the limit and the option that sets it. */
import { expect, test } from "bun:test";
import { Channel } from "../../src/channel/index.ts";
import { Pool } from "../../src/tasks/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import { add } from "../tasks/defined.ts";

cleanUpAfterEach();

test("TableFullError names maxObjects, from put and from the core", () => {
  const store = freshStore({ maxObjects: 100, fullTimeout: 0 });
  const fill = () => Array.from({ length: 101 }, (_, i) => store.put(i, { pin: true }));
  expect(fill).toThrow("its limit is 100 objects (maxObjects)");
  expect(() => store.internals.pending.promise()).toThrow("its limit is 100 objects (maxObjects)");
});

test("StoreFullError names the capacity", () => {
  expect(() => freshStore({ capacity: "1MiB" }).put(new Uint8Array(2e6))).toThrow("(capacity 1.0 MiB)");
});

test("ChannelFullError names the capacity", async () => {
  using channel = Channel.open(freshStore(), "channel", { capacity: 2, overflow: "error" });
  await channel.sendMany([1, 2]);
  await expect(channel.send(3)).rejects.toThrow("has 2 messages, which is its capacity");
});

test("TaskQueueFullError names the option queue", async () => {
  await using _ = await Pool.open(freshName(), {
    capacity: "4MiB",
    lifetime: "last-close",
    directory,
    workers: 0,
    queue: 2,
  });
  expect(() => [1, 2, 3].map(i => add.submit(i, i))).toThrow(/has 2 unfinished tasks.*option queue/);
});
