import { expect, test } from "bun:test";
import { calibrate } from "../../../perf/compare/injected-regression.ts";

test.each([1e-5, 1e-4, 1e-3])(
  "the delay is calibrated to 10%% if an iteration costs %d, less an overlap",
  async cost => {
    const slowdownAt = (iterations: number) => Math.max(0, iterations * cost - 0.02);
    const slowdown = slowdownAt(await calibrate(async iterations => slowdownAt(iterations)));
    expect(slowdown).toBeWithin(0.08, 0.12);
  },
);

test("the delay stays finite if noise hides its cost", async () => {
  expect(await calibrate(async () => -0.01)).toBeWithin(1, 1e6);
});
