import { describe } from "bun:test";
import { LONG_GROUP } from "../../scripts/test/environment.ts";
import { isLong } from "./long.ts";

/**
 * Leaves tests to `verify:full long`, so that the runner can tell them from those that lack a program. Write
 * `longOnly(test)("name", …)`; it also takes `describe`, `test.skipIf(…)` and `test.each(…)`.
 */
export function longOnly<Register extends (...args: never[]) => unknown>(register: Register): Register {
  return ((...args) => describe.if(isLong)(LONG_GROUP, () => void register(...args))) as Register;
}
