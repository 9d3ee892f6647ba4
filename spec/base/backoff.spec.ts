import { expect, test } from "bun:test";
import { backoffDelay } from "../../src/base/async/backoff.ts";

test("the delay doubles up to its maximum", () => {
  const delays = [0, 1, 2, 3, 5000].map(retries => backoffDelay({ initial: 20, max: 100 }, retries));
  expect(delays).toEqual([20, 40, 80, 100, 100]);
});
