/** `bun:ffi` for Node.js, as far as specs use it: functions of the C library with up to three arguments. */
import { createRequire } from "node:module";

const addon = createRequire(import.meta.url)(`${process.env.PLASMID_TEST_NODE_CODE}/ffi.node`) as {
  call(library: Uint8Array, name: Uint8Array, ...args: unknown[]): number;
  addressOf(view: ArrayBufferView): number;
};

export const ptr: (view: ArrayBufferView) => number = addon.addressOf;

export function dlopen(library: string, signatures: object): { symbols: object } {
  const bind = (name: string) => addon.call.bind(addon, Buffer.from(`${library}\0`), Buffer.from(`${name}\0`));
  return { symbols: Object.fromEntries(Object.keys(signatures).map(name => [name, bind(name)])) };
}
