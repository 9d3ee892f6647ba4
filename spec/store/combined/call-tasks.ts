import { task } from "../../tasks/package.ts";

/** Returns its argument, which therefore needs space twice. */
export const echo = task(import.meta, "echo", <T>(value: T): T => value);
