/** V8 passes about 120,000 arguments to a function, so no list that a user controls may be spread into a call. */

import { expect, test } from "bun:test";
import { StoreFullError } from "../../src/index.ts";
import { MessageEncoder } from "../../src/object/message-codec.ts";
import { cleanUpAfterEach, freshStore } from "./fresh.ts";

cleanUpAfterEach();

const COUNT = 200_000;

test("a long batch that does not fit is refused with the usual error", () => {
  const store = freshStore({ capacity: "1MiB", maxObjects: 2 * COUNT });
  expect(() => store.putMany(new Array(COUNT).fill(1))).toThrow(StoreFullError);
}, 60_000);

test("an encoded value with many buffers and refs can be stored again, as by load and cp", () => {
  const ref = freshStore().put(1);
  const encoder = new MessageEncoder();
  const [buffers, references] = [new Uint8Array(1), ref].map(item => new Array(COUNT).fill(item));
  encoder.encode({ inband: new Uint8Array(1), buffers, references });
  expect([encoder.buffers.length, encoder.references.length]).toEqual([COUNT, COUNT]);
});
