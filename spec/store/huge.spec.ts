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

test.if(hasMemoryForHuge)(
  "a program can take more views than the kernel has mappings, and then write to them",
  () => {
    const store = freshStore({ capacity: "3GiB", maxObjects: 80_000 });
    const refs = Array.from({ length: 68_000 }, () => store.put(new Uint8Array(33_000)));
    const views = refs.map(ref => store.peek(ref)!);
    // The views in between keep the kernel from merging the mappings.
    for (let i = 0; i < views.length; i += 2) views[i]![0] = 1;
    expect(views.every((view, i) => view[0] === 1 - (i % 2))).toBe(true);
    expect(refs.slice(0, 100).map(ref => store.peek(ref)![0])).toEqual(Array(100).fill(0));
  },
  120_000,
);
