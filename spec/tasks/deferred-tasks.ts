import type { SharedMap } from "../../src/collections/index.ts";
import type { ObjectRef } from "../../src/index.ts";
import { actor, Pool, task } from "./package.ts";

export interface Parcel {
  map?: SharedMap<number, number>;
  ref?: ObjectRef<number>;
  padding?: Uint8Array;
}

export const sumOf = ({ map, ref }: Parcel, store = Pool.current.store): number =>
  map === undefined ? store.getSync(ref!) : map.values().reduce((a, b) => a + b);

export const sum = task(import.meta, "sum", (parcel: Parcel) => sumOf(parcel));
export const echo = task(import.meta, "echo", (value: number) => value);

export const Summer = actor(
  import.meta,
  "Summer",
  class {
    readonly #first: number | undefined;

    constructor(parcel?: Parcel) {
      this.#first = parcel && sumOf(parcel);
    }

    sum(parcel?: Parcel): number | undefined {
      return parcel ? sumOf(parcel) : this.#first;
    }
  },
);
