/** Specs use standard methods that Node.js 24 lacks. The library must not, which spec/layers.spec.ts checks. */
import { fromHex, toHex } from "../../../src/runtime/values/hex.node.ts";
import { getOrInsert, getOrInsertComputed } from "../../../src/runtime/values/maps.ts";

function addMissing(target: object, name: string, value: unknown): void {
  if (!(name in target)) Reflect.defineProperty(target, name, { value, writable: true, configurable: true });
}

/** Turns a function into a method, whose receiver is the first argument. */
const asMethod = (helper: (...args: never[]) => unknown) =>
  function (this: never, ...args: never[]) {
    return helper(this, ...args);
  };

export function installNewMethods(): void {
  for (const { prototype } of [Map, WeakMap]) {
    addMissing(prototype, "getOrInsert", asMethod(getOrInsert));
    addMissing(prototype, "getOrInsertComputed", asMethod(getOrInsertComputed));
  }
  addMissing(Uint8Array.prototype, "toHex", asMethod(toHex));
  addMissing(Uint8Array, "fromHex", fromHex);
}
