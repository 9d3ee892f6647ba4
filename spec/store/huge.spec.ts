import { expect, test } from "bun:test";
import { hasMemoryForHuge } from "../support/shared-memory.ts";
import { cleanUpAfterEach, freshStore } from "./fresh.ts";

cleanUpAfterEach();

test.if(hasMemoryForHuge)(
  "an object of more than 4 GiB can be put and read",
  () => {
    const store = freshStore({ capacity: "6GiB" });
    const half = new Float64Array(5 * 2 ** 26);
    const other = half.slice();
    half[half.length - 1] = 1;
    other[other.length - 1] = 2;
    const back = store.peek(store.put({ half, other }))!;
    expect([back.half.at(-1), back.other.at(-1)]).toEqual([1, 2]);
    expect(store.stats().used).toBeGreaterThan(2 ** 32);
    store.check();
  },
  120_000,
);
