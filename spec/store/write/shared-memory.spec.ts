import { expect, test } from "bun:test";
import { cleanUpAfterEach, freshStore } from "../fresh.ts";

cleanUpAfterEach();

/** A SharedArrayBuffer whose bytes are all 7. */
function sevens(bytes: number): SharedArrayBuffer {
  const buffer = new SharedArrayBuffer(bytes);
  new Uint8Array(buffer).fill(7);
  return buffer;
}

test("a put copies the bytes of small and large SharedArrayBuffers", async () => {
  const store = freshStore();
  const [small, large] = [sevens(100), sevens(100_000)];
  const value = {
    small: new Uint8Array(small, 8, 4),
    rows: new Uint16Array(large),
    part: new DataView(large, 10, 3),
    small2: small,
  };
  const back = await store.get(store.put(value));
  new Uint8Array(large).fill(0);
  expect([...back.small]).toEqual([7, 7, 7, 7]);
  expect([back.rows.length, back.rows[49_999]]).toEqual([50_000, 0x0707]);
  expect(back.part.buffer).toBe(back.rows.buffer);
  expect(back.small2 as unknown).toBe(back.small.buffer);
  expect(back.small.buffer).toBeInstanceOf(ArrayBuffer);
  expect(back.small.buffer.byteLength).toBe(100);
});

test("a list of views on SharedArrayBuffers can be put and read", async () => {
  const store = freshStore();
  const views = Array.from({ length: 10 }, () => new Uint8Array(sevens(2)));
  const back = await store.get(store.put(views));
  expect(back.map(view => [...view])).toEqual(views.map(() => [7, 7]));
});
