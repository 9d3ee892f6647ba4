import { expect, test } from "bun:test";
import { ObjectNotFoundError, ObjectRef } from "../../../src/index.ts";
import { Code } from "../../../src/native/code.ts";
import { Segment } from "../../../src/native/segment.ts";
import fc from "../../support/fast-check.ts";
import { putFiller } from "../../support/filler.ts";
import { scaled } from "../../support/long.ts";
import { cleanUpAfterEach, directory, freshStore, repetitions, sameStore, withSegment } from "../fresh.ts";
import { stopInLock } from "../lock-holder.ts";
import { putEvictable } from "./evictable.ts";

cleanUpAfterEach();

type Ref = [slot: number, a: number, b: number, c: number, d: number];

/** An object as the model knows it. */
interface Known {
  ref: Ref;
  tokens: number[];
  pins: number;
  bytes: number;
}

/**
 * A simple cache that calls the core directly, so that a handle ends at once and not only after a collection. `unheld` has the
 * unreferenced objects, the least recently used first.
 */
class Trace {
  readonly #segment: Segment;
  readonly #sizeOf: (n: number) => number;
  readonly #isExact: boolean;
  readonly known: Known[] = [];
  unheld: Known[] = [];
  evicted = 0;

  /** Unless `isExact`, a put may also evict neighbours in memory, which need not be next in the order. */
  constructor(segment: Segment, sizeOf: (n: number) => number, isExact = true) {
    this.#isExact = isExact;
    this.#segment = segment;
    this.#sizeOf = sizeOf;
  }

  /** Puts an object, and removes the evicted ones, which must be the first. Returns false if held objects use all space. */
  put(n: number, isTransient = false): boolean {
    const { core, at, words } = this.#segment;
    const bytes = this.#sizeOf(n);
    const token = isTransient ? core.plasmid_put_small(at, bytes) : putEvictable(this.#segment, bytes);
    if (token !== Code.STORE_FULL) {
      this.#segment.check(token);
      this.known.push({ ref: [...words.subarray(0, 5)] as Ref, tokens: [token], pins: 0, bytes });
    }
    const exists = (object: Known) => core.plasmid_state(at, ...object.ref) === 0;
    const first = this.unheld.findIndex(exists);
    const gone = this.unheld.splice(0, first < 0 ? this.unheld.length : first);
    if (!this.#isExact && gone.length > 0) {
      gone.push(...this.unheld.filter(object => !exists(object)));
      this.unheld = this.unheld.filter(exists);
      // The least recently used object goes whatever its size.
      expect(gone.slice(1).reduce((sum, object) => sum + object.bytes, 0)).toBeLessThanOrEqual(4 * bytes);
    }
    if (token === Code.STORE_FULL) expect(gone).toEqual([]);
    for (const object of gone) this.known.splice(this.known.indexOf(object), 1);
    this.evicted += gone.length;
    return token > 0;
  }

  step(what: string, n: number): void {
    if (what === "put") {
      this.put(n);
      return;
    }
    if (this.known.length === 0) return;
    const object = this.known[n % this.known.length]!;
    const { core, at } = this.#segment;
    const { ref } = object;
    if (what === "peek") this.#segment.check(core.plasmid_peek(at, ...ref));
    if (what === "touch") this.#segment.check(core.plasmid_touch(at, ...ref));
    if (what === "lease") this.#segment.check(core.plasmid_lease(at, ...ref));
    if (what === "hold") object.tokens.push(this.#segment.check(core.plasmid_retain(at, ...ref)));
    if (what === "drop" && object.tokens.length > 0) core.plasmid_forget(at, object.tokens.pop()!);
    if (what === "pin") {
      this.#segment.check(core.plasmid_pin(at, ...ref));
      object.pins++;
    }
    if (what === "unpin" && object.pins > 0) {
      this.#segment.check(core.plasmid_unpin(at, ...ref));
      object.pins--;
    }
    this.#move(what, object);
  }

  // The model: an object becomes the most recently used one when it is used, or when its last holder releases it.
  #move(what: string, object: Known): void {
    const was = this.unheld.indexOf(object);
    const held = object.tokens.length > 0 || object.pins > 0;
    const used = what === "peek" || what === "touch" || what === "lease";
    if (was >= 0 && (held || used)) this.unheld.splice(was, 1);
    if (!held && (was < 0 || used)) this.unheld.push(object);
  }

  /** Checks that all held objects exist, and all others that the model has. */
  agree(): void {
    const { core, at } = this.#segment;
    for (const { ref } of this.known) expect(core.plasmid_state(at, ...ref)).toBe(0);
  }
}

const steps = fc.array(
  fc.tuple(
    fc.constantFrom("put", "put", "put", "drop", "drop", "drop", "peek", "touch", "lease", "hold", "pin", "unpin"),
    fc.nat(),
  ),
  { minLength: 40, maxLength: 160, size: "max" },
);

/** Runs a trace in a new store, and calls `after` after each step. Returns the number of evicted objects. */
function trace(
  options: Parameters<typeof freshStore>[0],
  sizeOf: (n: number) => number,
  list: [string, number][],
  after: (trace: Trace) => void,
): number {
  const store = freshStore({ ...options, eviction: "lru" });
  const evicted = withSegment(store.name, segment => {
    const model = new Trace(segment, sizeOf, sizeOf(0) === sizeOf(1));
    for (const [what, n] of list) {
      model.step(what, n);
      model.agree();
      after(model);
    }
    return model.evicted;
  });
  store.check();
  store.close();
  return evicted;
}

test("a store with objects of one size evicts only the least recently used ones, and only when it is full", async () => {
  const fits = 17;
  let evicted = 0;
  const check = fc.property(steps, list => {
    let before = 0;
    evicted += trace(
      { capacity: "1MiB" },
      () => 60_000,
      list,
      ({ known, evicted: gone }) => {
        expect(known.length).toBeLessThanOrEqual(fits);
        // Each evicted object was replaced by one, so the store is full.
        if (gone > before) expect(known.length).toBe(fits);
        before = gone;
      },
    );
  });
  await fc.assert(check, { numRuns: Math.max(20, repetitions(scaled(30, 150))) });
  expect(evicted).toBeGreaterThan(10);
}, 60_000);

test("a store with objects of many sizes evicts the least recently used one, and only a few others", async () => {
  let evicted = 0;
  const check = fc.property(steps, list => {
    evicted += trace(
      { capacity: "1MiB" },
      n => 25_000 + ((n * 7919) % 40_000),
      list,
      () => {},
    );
  });
  await fc.assert(check, { numRuns: Math.max(20, repetitions(scaled(30, 150))) });
  expect(evicted).toBeGreaterThan(10);
}, 60_000);

test("small puts evict the least recently used objects to preallocate space", () => {
  const store = freshStore({ capacity: "2MiB", maxObjects: 8192, eviction: "lru" });
  withSegment(store.name, segment => {
    const model = new Trace(segment, n => 1 + (n % 60));
    let random = 1;
    for (let i = 0; i < 12_000; i++) {
      // Only transient objects use preallocated space. They stay held here, and displace the others.
      const isTransient = i >= 8000;
      expect(model.put(i, isTransient)).toBe(true);
      if (!isTransient) model.step("drop", model.known.length - 1);
      random = (random * 48_271) % 2_147_483_647;
      // Some of the oldest objects are used again and again, and therefore stay.
      if (i % 3 === 0) model.step(random % 2 === 0 ? "peek" : "touch", random % 40);
    }
    model.agree();
    expect(model.evicted).toBeGreaterThan(3000);
    // Small puts preallocate 32 slots at a time.
    expect(model.known.length).toBeGreaterThan(8192 - 64);
  });
  store.check();
});

test("gets count as uses even while another process has the lock", async () => {
  const store = freshStore({ capacity: "1MiB", eviction: "lru" });
  const settings = { capacity: 0, maxObjects: 0, maxClients: 0, lockTimeoutMs: 0, flags: 0 };
  const segment = Segment.open(directory, store.name, settings);
  const { core, at, words } = segment;
  const refs = Array.from({ length: 15 }, () => {
    const token = putEvictable(segment, 60_000);
    const ref = [...words.subarray(0, 5)] as Ref;
    core.plasmid_forget(at, token);
    return ref;
  });
  const resume = await stopInLock(store);
  // The oldest three are read in this order, while another process has the lock.
  for (const i of [2, 0, 1]) expect(core.plasmid_peek(at, ...refs[i]!)).toBe(60_000);
  await resume();
  const there = () => refs.flatMap((ref, i) => (core.plasmid_state(at, ...ref) === 0 ? [i] : []));
  const order: number[] = [];
  let left = there();
  while (left.length > 0) {
    core.plasmid_forget(at, putEvictable(segment, 60_000));
    const now = there();
    order.push(...left.filter(i => !now.includes(i)));
    left = now;
  }
  expect(order).toEqual([3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 2, 0, 1]);
  segment.close();
  store.check();
});

test("touch marks an object used without holding it, and reports a missing one", () => {
  const store = freshStore({ capacity: "1MiB" });
  const other = sameStore(store);
  const text = store.put(new Uint8Array(100_000), { name: "a", pin: false }).toString();
  expect(() => store.touch("nothing")).toThrow(ObjectNotFoundError);
  expect(() => store.touch(5 as unknown as string)).toThrow();
  const parsed = ObjectRef.parse(text);
  store.close();
  other.touch(parsed);
  other.touch("a");
  expect(other.holders(parsed)).toEqual([]);
  for (let i = 0; i < 30; i++) {
    // The new object is dropped at once. Only "a" is used again each time.
    putFiller(other, new Uint8Array(60_000));
    other.touch("a");
  }
  expect(other.contains("a")).toBe(true);
  other.check();
});
