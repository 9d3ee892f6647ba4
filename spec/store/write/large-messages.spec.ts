import { expect, test } from "bun:test";
import { cleanUpAfterEach, freshStore } from "../fresh.ts";

cleanUpAfterEach();

/** A text that fits neither into the exchange nor into the memory of small messages. */
const text = (letter: string) => letter.repeat(200_000);

test("putMany stores large values correctly even if a getter of a value calls putMany", () => {
  const store = freshStore({ capacity: "64MiB" });
  const inner = () => store.putMany([text("x"), text("y"), 1]);
  for (let round = 0; round < 3; round++) {
    const nested: ReturnType<typeof inner> = [];
    const outer = {
      first: text("c"),
      get second() {
        nested.push(...inner());
        return text("d");
      },
    };
    const refs = store.putMany<unknown>([text("a"), "small", text("b"), outer, text("e")]);
    expect(store.getSync(refs)).toEqual([
      text("a"),
      "small",
      text("b"),
      { first: text("c"), second: text("d") },
      text("e"),
    ]);
    expect(store.getSync(nested)).toEqual([text("x"), text("y"), 1]);
  }
});

test("a putAsync that waits for space keeps its value while other values are put", async () => {
  const store = freshStore({ capacity: "2MiB" });
  const kept = store.put(new Uint8Array(1_900_000));
  const waiting = store.putAsync(text("a"), { timeout: 30_000 });
  const other = store.put("b".repeat(60_000));
  expect(() => store.put(text("c"))).toThrow("is full");
  store.free(kept);
  expect(store.peek(await waiting)).toBe(text("a"));
  expect(store.peek(other)).toBe("b".repeat(60_000));
});

test("concurrent calls of putAsync and put each store their own value", async () => {
  const store = freshStore({ capacity: "64MiB" });
  const refs = await Promise.all([store.putAsync(text("a")), store.putAsync(text("b")), store.put(text("c"))]);
  expect(store.getSync(refs)).toEqual([text("a"), text("b"), text("c")]);
});
