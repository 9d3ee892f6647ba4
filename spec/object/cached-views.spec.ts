import { expect, test } from "bun:test";
import { CachedViews, ViewCache } from "../../src/object/cached-views.ts";
import { ObjectRef } from "../../src/object/ref.ts";
import { ON_BUN } from "../store/fresh.ts";

function refOf(slot: number, a = 1): ObjectRef {
  return new ObjectRef(slot, a, 2, 3, 4, null, null);
}

test("cached views are found by slot and id until one of their buffers is transferred", () => {
  const objects = new ViewCache();
  const buffers = [new ArrayBuffer(8), new ArrayBuffer(16)];
  objects.add(new CachedViews(refOf(5), new Uint8Array(3), buffers, 0));
  expect(objects.find(Int32Array.of(6, 1, 2, 3, 4))).toBeNull();
  const views = objects.find(Int32Array.of(5, 1, 2, 3, 4));
  const found = views!.buffers()!;
  expect(found[0] === buffers[0] && found[1] === buffers[1]).toBe(true);
  buffers[1]!.transfer();
  expect(views!.buffers()).toBeNull();
});

test("a lookup of another object in the same slot removes the cached views", () => {
  const objects = new ViewCache();
  objects.add(new CachedViews(refOf(5), new Uint8Array(3), [new ArrayBuffer(8)], 0));
  expect(objects.find(Int32Array.of(5, 9, 2, 3, 4))).toBeNull();
  expect(objects.find(Int32Array.of(5, 1, 2, 3, 4))).toBeNull();
});

test("the cache keeps a limited number of objects", () => {
  const objects = new ViewCache();
  const buffers = [new ArrayBuffer(8)];
  for (let slot = 1; slot <= 5000; slot++) objects.add(new CachedViews(refOf(slot), new Uint8Array(0), buffers, 0));
  expect(objects.find(Int32Array.of(1, 1, 2, 3, 4))).toBeNull();
  expect(objects.find(Int32Array.of(5000, 1, 2, 3, 4))).not.toBeNull();
});

test("only small values with buffers and without refs are cached", () => {
  expect(CachedViews.fits(100, 1, 0)).toBe(ON_BUN);
  expect(CachedViews.fits(100, 0, 0)).toBe(false);
  expect(CachedViews.fits(100, 1, 1)).toBe(false);
  expect(CachedViews.fits(1 << 20, 1, 0)).toBe(false);
});

test("a value that is one typed array needs no decoding", () => {
  for (const type of [Float64Array, Float32Array, Uint8Array, Int32Array, Int16Array, BigInt64Array, Float16Array]) {
    const buffer = new ArrayBuffer(64);
    const value = new type(buffer, 16, 3);
    const views = new CachedViews(refOf(5), new Uint8Array(3), [buffer], 0);
    expect(views.view()).toBeNull();
    views.learn(value);
    const view = views.view() as Float64Array;
    expect(view).toEqual(value as unknown as Float64Array);
    expect(view === (value as unknown)).toBe(false);
    expect(view.buffer === buffer && view.byteOffset === 16).toBe(true);
    buffer.transfer();
    expect(views.view()).toBeNull();
  }
});

test("a value that is not exactly one typed array needs decoding", () => {
  const buffer = new ArrayBuffer(64);
  const views = new CachedViews(refOf(5), new Uint8Array(3), [buffer], 0);
  for (const value of [
    5,
    { a: new Uint8Array(buffer) },
    new Uint8Array(64),
    new DataView(buffer),
    Buffer.from(buffer),
  ]) {
    views.learn(value);
    expect(views.view()).toBeNull();
  }
  const two = new CachedViews(refOf(5), new Uint8Array(3), [buffer, buffer], 0);
  two.learn(new Uint8Array(buffer));
  expect(two.view()).toBeNull();
});
