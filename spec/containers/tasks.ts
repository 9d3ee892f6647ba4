import { task } from "../../src/tasks/index.ts";

export const double = task(import.meta, "double", (x: number) => 2 * x);
