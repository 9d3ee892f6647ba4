import { expect, test } from "bun:test";
import { cleanUpAfterEach, freshStore } from "../fresh.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;

test.each([4 * MIB - 1, 4 * MIB, 4 * MIB + 1, 5 * MIB + 63, 33 * MIB + 17])(
  "a put copies %d bytes correctly from any alignment, to new pages and to reused ones",
  bytes => {
    const store = freshStore({ capacity: "64MiB" });
    for (const shift of [0, 1, 8]) {
      const source = new Uint8Array(bytes + shift);
      for (let i = 0; i < source.length; i++) source[i] = i * 31 + (i >> 8);
      for (let turn = 0; turn < 2; turn++) {
        const ref = store.put(source.subarray(shift));
        // The next put needs the space, and the engine may keep a dropped view in this function's frame.
        expect(store.lease<Uint8Array>(ref).use(copy => Buffer.compare(copy, source.subarray(shift)))).toBe(0);
        store.free(ref);
      }
    }
  },
);

test("a large draft is zeroed, in reused pages, in new ones and across both", () => {
  const store = freshStore({ capacity: "64MiB" });
  for (const bytes of [5 * MIB + 1, 5 * MIB + 1, 21 * MIB + 3]) {
    const draft = store.allocate(Uint8Array, bytes);
    expect(Buffer.compare(draft.view, new Uint8Array(bytes))).toBe(0);
    draft.view.fill(0xff);
    draft.abort();
  }
});
