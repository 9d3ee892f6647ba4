import { checkNoExtra, showValue } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { LOCATION } from "../base/identity.ts";
import { REDUCE } from "../codec/classes/serializers.ts";
import { type Destination, REDUCE_FOR_STORE } from "../codec/wire/parts.ts";
import { arrayOver } from "../native/views.ts";
import { structuresOf } from "../store/access.ts";
import { checkStore } from "../store/check-store.ts";
import { handleOpeners, reduceHandle, refuseHandle } from "../store/handles.ts";
import { type SharedStructure, StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";

export const COUNTER_LAYOUT = { bytes: 8, isPersistent: true };

/**
 * A 64-bit integer shared by all processes of the store. It starts at 0, and persists when no process has it open.
 *
 * @example
 * ```ts
 * const hits = new Counter(store, "hits");
 * console.log(hits.add(1n)); // 1n
 * ```
 */
export class Counter {
  /** The name passed to the constructor. */
  readonly name: string;
  /** @internal */
  readonly [LOCATION]: string;
  readonly #store: Store;
  #structure!: SharedStructure;
  #number!: BigInt64Array;

  /** @throws InvalidArgumentError, BadNameError, StoreFullError. */
  constructor(store: Store, name: string);
  constructor(store: Store, name: string, ...extra: unknown[]) {
    checkNoExtra("Counter", extra, "a new counter is 0, so set or add to it afterwards");
    this.#store = checkStore(store);
    this.name = name;
    this[LOCATION] = store[LOCATION];
    this.#open();
  }

  /**
   * The current value.
   *
   * @example `console.log(hits.value); // 1n`
   */
  get value(): bigint {
    return Atomics.load(this.#cell(), 0);
  }

  /**
   * Atomically adds `delta`, which may be negative, and returns the new value. Wraps on overflow.
   *
   * @param delta Default: 1.
   * @throws InvalidArgumentError if `delta` is not a signed 64-bit integer.
   * @example `hits.add(-1n);`
   */
  add(delta: bigint | number = 1n): bigint {
    const added = this.#check(delta);
    return BigInt.asIntN(64, Atomics.add(this.#cell(), 0, added) + added);
  }

  /**
   * Atomically sets the value if it equals `expected`. Returns whether it did.
   *
   * @throws InvalidArgumentError if an argument is not a signed 64-bit integer.
   * @example
   * ```ts
   * let current = hits.value;
   * while (current < 100n && !hits.compareAndSet(current, 100n)) current = hits.value; // at least 100 from now on
   * ```
   */
  compareAndSet(expected: bigint | number, value: bigint | number): boolean {
    const old = this.#check(expected);
    return Atomics.compareExchange(this.#cell(), 0, old, this.#check(value)) === old;
  }

  /** @internal */
  [REDUCE](): never {
    return refuseHandle("Counter");
  }

  /** @internal */
  [REDUCE_FOR_STORE]({ destination }: { destination: Destination | null }): unknown[] {
    return reduceHandle(destination, "Counter", this.#store, this.name);
  }

  static {
    handleOpeners.set("Counter", (store, name: string) => new Counter(store, name));
  }

  #cell(): BigInt64Array {
    // If the counter was freed, it is recreated at 0.
    if (!structuresOf(this.#store).exists(this.#structure)) this.#open();
    return this.#number;
  }

  #open(): void {
    this.#structure = structuresOf(this.#store).open(StructureKind.counter, this.name, COUNTER_LAYOUT)!;
    this.#number = arrayOver(BigInt64Array, this.#structure.buffer, 0, 1);
  }

  #check(value: bigint | number): bigint {
    const integer = typeof value === "number" && Number.isSafeInteger(value) ? BigInt(value) : value;
    if (typeof integer === "bigint" && BigInt.asIntN(64, integer) === integer) return integer;
    const context = { store: this.#store.name };
    throw new InvalidArgumentError(
      `the number for the counter ${JSON.stringify(this.name)} is ${showValue(value)}`,
      context,
      "pass a signed 64-bit integer, such as 1n",
    );
  }
}

/** Returns a counter's value without creating the counter, or undefined if it does not exist. @throws BadNameError */
export function counterValueOf(store: Store, name: string): bigint | undefined {
  return structuresOf(store).peek(StructureKind.counter, name, bytes =>
    Atomics.load(arrayOver(BigInt64Array, bytes, 0, 1), 0),
  );
}
