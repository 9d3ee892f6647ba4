import { appendFileSync } from "node:fs";
import { task } from "../tasks/package.ts";

export interface Attempts {
  /** Each attempt appends the process ID of its server. */
  readonly file: string;
  /** The servers on which the task fails. */
  readonly broken: readonly number[];
}

function attempt({ file, broken }: Attempts): number {
  appendFileSync(file, `${process.ppid}\n`);
  if (broken.includes(process.ppid)) throw new Error("this node is broken");
  return process.ppid;
}

const RETRIES = { retries: 2, retryDelay: 1 };
const RETRIES_ERRORS = { ...RETRIES, retryOn: () => true };

export const throws = task(import.meta, "throws", (attempts: Attempts) => attempt(attempts), RETRIES_ERRORS);

export const crashes = task(
  import.meta,
  "crashes",
  (attempts: Attempts) => {
    try {
      return attempt(attempts);
    } catch {
      return process.exit(1);
    }
  },
  { ...RETRIES, idempotent: true },
);

export const yields = task(
  import.meta,
  "yields",
  function* (attempts: Attempts) {
    const server = attempt(attempts);
    // These are more than a generator yields before it waits for its reader.
    for (let i = 0; i < 40; i++) yield server;
  },
  RETRIES_ERRORS,
);
