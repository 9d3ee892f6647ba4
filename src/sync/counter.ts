import { shown } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { checkStore } from "../store/check-store.ts";
import { type SharedStructure, StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";

const LAYOUT = { bytes: 8, stays: true };

/**
 * A 64-bit number that all processes of the store share. It begins at 0, and stays when no process has it open.
 *
 * @example
 * ```ts
 * const hits = new Counter(store, "hits");
 * console.log(hits.add(1n)); // 1n
 * ```
 */
export class Counter {
  /** As given. */
  readonly name: string;
  readonly #store: Store;
  #structure!: SharedStructure;
  #number!: BigInt64Array;

  /** @throws InvalidArgumentError, BadNameError, StoreFullError. */
  constructor(store: Store, name: string) {
    this.#store = checkStore(store);
    this.name = name;
    this.#open();
  }

  /**
   * The number now.
   *
   * @example `console.log(hits.value); // 1n`
   */
  get value(): bigint {
    return Atomics.load(this.#present(), 0);
  }

  /**
   * Adds to the number in one step, and returns the new one. A negative number counts down. Behind 2^63 - 1 follows -2^63.
   *
   * @param delta Default: 1.
   * @throws InvalidArgumentError if it is not a whole number of 64 bits.
   * @example `hits.add(-1n);`
   */
  add(delta: bigint | number = 1n): bigint {
    const added = this.#check(delta);
    return BigInt.asIntN(64, Atomics.add(this.#present(), 0, added) + added);
  }

  /**
   * Sets the number if it is still the expected one. Otherwise it changes nothing, and returns false.
   *
   * @throws InvalidArgumentError if one of the numbers is not a whole number of 64 bits.
   * @example
   * ```ts
   * let most = hits.value;
   * while (most < 100n && !hits.compareAndSet(most, 100n)) most = hits.value; // at least 100 from now on
   * ```
   */
  compareAndSet(expected: bigint | number, value: bigint | number): boolean {
    const former = this.#check(expected);
    return Atomics.compareExchange(this.#present(), 0, former, this.#check(value)) === former;
  }

  #present(): BigInt64Array {
    // After `free`, the counter begins again.
    if (!this.#store.internals.structures.isThere(this.#structure)) this.#open();
    return this.#number;
  }

  #open(): void {
    this.#structure = this.#store.internals.structures.open(StructureKind.counter, this.name, LAYOUT)!;
    this.#number = new BigInt64Array(this.#structure.buffer, 0, 1);
  }

  #check(value: bigint | number): bigint {
    const whole = typeof value === "number" && Number.isSafeInteger(value) ? BigInt(value) : value;
    if (typeof whole === "bigint" && BigInt.asIntN(64, whole) === whole) return whole;
    const place = { store: this.#store.name };
    throw new InvalidArgumentError(
      `the number for the counter ${JSON.stringify(this.name)} is ${shown(value)}`,
      place,
      "give a whole number of 64 bits, such as 1n",
    );
  }
}
