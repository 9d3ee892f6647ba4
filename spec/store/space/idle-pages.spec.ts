import { expect, test } from "bun:test";
import { cleanUpAfterEach, freshStore } from "../fresh.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;

// It takes two sweeps, 10 seconds, which is too long for `verify`.
test("an idle store returns its free pages by itself", async () => {
  const store = freshStore();
  const first = store.put(new Uint8Array(12 * MIB));
  store.put(new Uint8Array(MIB).fill(7), { name: "last", pin: true });
  store.free(first);
  while (store.stats().committed > 2 * MIB) await Bun.sleep(100);
  expect(store.peek<Uint8Array>("last")!.includes(0)).toBe(false);
});
