import { expect, test } from "bun:test";
import { SharedList, SharedMap } from "../../src/collections/index.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { hasMemoryForHuge } from "../support/shared-memory.ts";

cleanUpAfterEach();

test.if(hasMemoryForHuge)(
  "a collection can exceed 4 GiB",
  async () => {
    const textOf = (i: number) => String(i).padEnd(2 ** 20, ".");
    const store = freshStore({ capacity: "5GiB" });
    const count = 4200;
    const map = await store.get(
      store.put(
        SharedMap.from(
          Array(count)
            .keys()
            .map(i => [i, { i, text: textOf(i) }]),
        ),
      ),
    );
    expect(map.byteLength).toBeGreaterThan(2 ** 32);
    for (let i = 0; i < count; i++) expect(map.getIn(i, "i")).toBe(i);
    expect(map.getIn(count - 1, "text") === textOf(count - 1)).toBe(true);
  },
  600_000,
);

test.if(hasMemoryForHuge)("a string of 1 GiB is refused", () => {
  expect(() => SharedList.from(["x".repeat(2 ** 30)])).toThrow(/at most 1 GiB/);
});
