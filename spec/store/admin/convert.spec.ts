import { expect, test } from "bun:test";
import * as flechette from "@uwdata/flechette";
import { useArrow } from "../../../src/arrow/index.ts";
import { toFormat1 } from "../../../src/codec/convert.ts";
import { formatOf } from "../../../src/codec/wire/header.ts";
import { SharedMap } from "../../../src/collections/index.ts";
import type { ObjectRef, Store } from "../../../src/index.ts";
import type { EncodedValue } from "../../../src/object/item.ts";
import { openMessages } from "../../../src/store/store.ts";
import { Tensor } from "../../../src/tensor/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../fresh.ts";

cleanUpAfterEach();
useArrow(flechette);

const list = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const rows = list(20, id => ({ id, kind: "a repeated string".repeat(8) }));
const numbers = (length: number) => new Float64Array(length).map((_, i) => i);

/** Views of one buffer, which leave parts of it unused. */
function parts(step: number): Float64Array[] {
  const all = numbers(100_000);
  return list(5, i => all.subarray(3 + i * step, 5003 + i * step)).reverse();
}

const VALUES: Record<string, [put: (store: Store) => ObjectRef, contents?: (value: never) => unknown]> = {
  "views with small gaps": [store => store.put([rows, parts(6000)])],
  "views with large gaps": [store => store.put([rows, parts(20_000)])],
  "a view twice, without identity": [store => store.put([rows, Array(2).fill(parts(6000))], { identity: false })],
  tensors: [store => store.put(list(70, i => ({ rows, tensor: new Tensor(numbers(i * 100), [i, 100]) })))],
  "a wide table": [
    store => {
      const columns = list(70, i => [`column ${i}`, i % 2 ? numbers(5000) : list(5000, n => `name ${n % 7}`)]);
      return store.put(flechette.tableFromArrays(Object.fromEntries(columns)));
    },
    (table: flechette.Table) => [table.schema.fields.length, table.at(0), table.at(4999)],
  ],
  "a collection with refs": [
    store =>
      store.put([
        rows,
        SharedMap.from(list(3000, i => [`key ${i}`, i % 1000 ? { i } : new Set([store.put(i), rows])] as const)),
      ]),
    ([, map]: [unknown, SharedMap<string, unknown>]) => Bun.inspect([...map]),
  ],
};

test.each(Object.keys(VALUES))("a stored object is converted to format 1 with the same buffers: %s", name => {
  const [put, contents = (value: unknown) => value] = VALUES[name]!;
  const store = freshStore({ capacity: "32MiB" });
  using messages = openMessages(store.name, { directory });
  const ref = put(store);
  const converted = messages.lease(ref).use(leased => {
    const message = leased as EncodedValue;
    expect([formatOf(message.inband), message.buffers.length > 0]).toEqual([2, true]);
    return messages.put({ ...message, inband: toFormat1(message) });
  });
  expect(contents(store.peek(converted) as never)).toEqual(contents(store.peek(ref) as never));
});
