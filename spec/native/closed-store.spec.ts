// An application may keep calling a closed store. By then its segment may be unmapped, and another store may have its exchange.

import { dlopen, type FFIFunction, type Pointer, ptr, toArrayBuffer } from "bun:ffi";
import { expect, test } from "bun:test";
import { Exchange } from "../../src/native/layout.ts";
import { libraryPaths } from "../../src/native/library.ts";
import { Segment } from "../../src/native/segment.ts";
import { cleanUpAfterEach, directory, freshName } from "../store/fresh.ts";
import { FUNCTIONS, STORE_FUNCTIONS } from "./header.ts";

cleanUpAfterEach();

const [library] = libraryPaths();
const { symbols } = dlopen(library!, FUNCTIONS as Record<string, FFIFunction>);
const call = (name: string, ...args: unknown[]) => Reflect.apply(symbols[name]!, undefined, args) as unknown;
const settings = { capacity: 2 ** 20, maxObjects: 0, maxClients: 0, lockTimeoutMs: 0, flags: 0 };

test("the header's functions are found", () => {
  expect(STORE_FUNCTIONS).toContain("plasmid_stats_of");
  expect(STORE_FUNCTIONS).not.toContain("plasmid_open");
});

test.each(STORE_FUNCTIONS)("%s touches neither the segment nor the exchange of a closed store", name => {
  const store = freshName();
  const segment = Segment.open(directory, store, settings);
  const exchange = new Uint8Array(toArrayBuffer(call("plasmid_exchange_of", segment.at) as Pointer, 0, Exchange.size));
  segment.close(true);
  call("plasmid_destroy", Buffer.from(`${directory}\0`), Buffer.from(`${store}\0`));
  const before = exchange.fill(1).slice();
  const zeros = new Uint8Array(2 ** 16);
  for (const number of [0, 1, 2]) {
    const rest = FUNCTIONS[name]!.args.slice(1).map(type => (type === "ptr" ? ptr(zeros.fill(0)) : number));
    call(name, segment.at, ...rest);
  }
  expect(Buffer.compare(exchange, before)).toBe(0);
});
