import type { ObjectRef } from "../../src/index.ts";
import { actor, Pool, task } from "./package.ts";

export const lengthOf = task(import.meta, "lengthOf", (bytes: Uint8Array) => bytes.length);

class RefHolder {
  constructor(readonly held: { ref: ObjectRef<number> }) {}
  value(): Promise<number> {
    return Pool.current.get(this.held.ref);
  }
  lengthOf(bytes: Uint8Array): number {
    return bytes.length;
  }
}

export const Holder = actor(import.meta, "Holder", RefHolder);
