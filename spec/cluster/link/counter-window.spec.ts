import { expect, test } from "bun:test";
import { CounterWindow } from "../../../src/cluster/link/logins.ts";
import fc from "../../support/fast-check.ts";

test("a window of 1,024 counters accepts each counter exactly once", async () => {
  const steps = fc.array(fc.oneof(fc.integer({ min: 1, max: 40 }), fc.integer({ min: 1, max: 5000 })), {
    maxLength: 400,
  });
  await fc.assert(
    fc.property(steps, counters => {
      const window = new CounterWindow();
      const seen = new Set<number>();
      let highest = 0;
      for (const counter of counters) {
        const isNew = !seen.has(counter) && counter > highest - 1024;
        expect(window.accept(counter)).toBe(isNew);
        if (isNew) seen.add(counter);
        highest = Math.max(highest, counter);
      }
    }),
  );
});

test("the window refuses counters below its lower bound and invalid numbers", () => {
  const window = new CounterWindow();
  expect([2000, 977, 976, 2000, 977].map(counter => window.accept(counter))).toEqual([true, true, false, false, false]);
  for (const wrong of [0, -1, 1.5, Number.NaN, 2 ** 53]) expect(window.accept(wrong)).toBe(false);
  expect(window.accept(Number.MAX_SAFE_INTEGER)).toBe(true);
});
