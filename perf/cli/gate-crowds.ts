import { thisTree } from "../compare/revision.ts";
import type { CountChange } from "../count/change.ts";
import { CountError, countCrowded } from "../count/counting.ts";
import { CROWD_FACTOR, changesWithCrowds } from "../count/crowd-gate.ts";
import { type Call, UsageError } from "./command.ts";
import { changeTable } from "./run-count.ts";
import { Session } from "./session.ts";

/** Runs `bun perf gate --crowds`, and returns the exit code. */
export async function gateOnCrowds({ names, options }: Call): Promise<number> {
  if (names.length > 0 || options["no-count"] || options.only || options.release)
    throw new UsageError("--crowds takes no base, and no option but --json");
  using session = new Session();
  let changes: CountChange[];
  try {
    const count = (divisor: number) => countCrowded(divisor, thisTree(), session.directories.memory, session.signal);
    changes = await changesWithCrowds(() => Promise.all([count(CROWD_FACTOR), count(1)]));
  } catch (error) {
    if (session.signal.aborted) return 130;
    throw error instanceof CountError ? new UsageError(error.message) : error;
  }
  const stopped = changes.filter(({ verdict }) => verdict === "more").map(({ probe }) => probe);
  const open = stopped.length === 0;
  const verdict = open
    ? `gate passed: no call grows with crowds that are ${CROWD_FACTOR} times as large`
    : `gate failed, because these calls grow with a crowd: ${stopped.join(", ")}\nTo find it, run: bun perf crowded:all-bun`;
  console.log(options.json ? JSON.stringify({ changes, stopped, open }) : `${changeTable(changes)}\n\n${verdict}`);
  return open ? 0 : 1;
}
