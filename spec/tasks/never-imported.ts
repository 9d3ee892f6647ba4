/** A module whose import never ends, except in the program that opens the pool. */
import { task } from "./package.ts";

export const unreached = task(import.meta, "unreached", () => 1);
if (process.env.PLASMID_TASK_WORKER !== undefined) await new Promise(() => undefined);
