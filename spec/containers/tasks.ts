import { task } from "../tasks/package.ts";

export const double = task(import.meta, "double", (x: number) => 2 * x);
