/** A module that ends each process that imports it, except for the program that opens the pool. */
import { task } from "./package.ts";

export const unreachable = task(import.meta, "unreachable", () => 1);
if (process.env.PLASMID_TASK_WORKER !== undefined) process.exit(3);
