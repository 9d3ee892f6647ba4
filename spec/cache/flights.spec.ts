import { expect, test } from "bun:test";
import { type ComputeRequest, Flights, type Outcome } from "../../src/cache/flights.ts";
import { claimBytes } from "../../src/store/shared/claims.ts";
import { StructureKind } from "../../src/store/shared/structures.ts";
import { cleanUpAfterEach, freshStore, sameStore } from "../store/fresh.ts";

cleanUpAfterEach();

const job = (run: () => Promise<unknown>, arrived: () => Outcome | undefined): ComputeRequest => ({
  id: 1,
  name: "key",
  hardTimeout: 10_000,
  isRefresh: false,
  run,
  storedOutcome: arrived,
  isOutdated: () => false,
  fail: () => {},
  onWait: () => {},
});

test.each([1, 2])("a thread that finds a value on lookup %i returns it without computing", async look => {
  const store = freshStore();
  const [owner, waiter] = [store, sameStore(store)].map(({ internals: { structures } }) => {
    const structure = structures.open(StructureKind.cache, "computing", { bytes: claimBytes(), isPersistent: true })!;
    return new Flights(structures, structure);
  });
  const { promise, resolve } = Promise.withResolvers<unknown>();
  const first = owner!.join("key", () =>
    job(
      () => promise,
      () => undefined,
    ),
  );
  let looks = 0;
  let runs = 0;
  const second = waiter!.join("key", () =>
    job(
      async () => runs++,
      () => (++looks === look ? { value: "theirs" } : undefined),
    ),
  );
  expect(await second.result).toBe("theirs");
  resolve("value");
  expect(await first.result).toBe("value");
  expect(runs).toBe(0);
});
