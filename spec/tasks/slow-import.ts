/** A module that takes long to load in a worker. */
import { task } from "./package.ts";

export const quick = task(import.meta, "quick", () => process.pid);
if (process.env.PLASMID_TASK_WORKER !== undefined) await Bun.sleep(1500);
