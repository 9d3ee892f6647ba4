import { LAST_RELEASE } from "../../spec/compat/releases.ts";
import type { Side } from "../compare/pair.ts";
import { checkOut, thisTree } from "../compare/revision.ts";
import type { CountChange } from "../count/change.ts";
import { BRIEF } from "../count/counted.ts";
import { CountError, countBriefly } from "../count/counting.ts";
import { changesSinceRelease, readAccepted } from "../count/release-gate.ts";
import { type Call, UsageError } from "./command.ts";
import { changeTable } from "./run-count.ts";
import { patternsOf, selectNames } from "./select.ts";
import { Session } from "./session.ts";

/** Runs `bun perf gate --release`, and returns the exit code. */
export async function gateOnRelease({ names, options }: Call): Promise<number> {
  if (names.length > 0 || options["no-count"]) throw new UsageError("--release takes neither a base nor --no-count");
  const all = Object.keys(BRIEF);
  const probes = selectNames(
    all,
    patternsOf(options.only),
    name => `unknown probe ${name}; choose from ${all.join(", ")}`,
  );
  const { name, commit } = LAST_RELEASE;
  const accepted = readAccepted(name);
  using session = new Session();
  let changes: CountChange[];
  try {
    // The release's recorded library would not do: both cores must come from the same compiler.
    const base = await checkOut(commit, session.signal);
    const count = (side: Side) => countBriefly(probes, side, session.directories.memory, session.signal);
    changes = await changesSinceRelease(() => Promise.all([count(base), count(thisTree())]), accepted);
  } catch (error) {
    if (session.signal.aborted) return 130;
    throw error instanceof CountError ? new UsageError(error.message) : error;
  }
  const stopped = changes.filter(({ verdict }) => verdict === "more").map(({ probe }) => probe);
  const open = stopped.length === 0;
  const verdict = open
    ? `gate passed against release ${name}`
    : `gate failed against release ${name}: ${stopped.join(", ")}\n` +
      "To accept a deliberate increase, add it to perf/accepted.json: see docs/internals/benchmark-harness.md#the-gate-in-ci";
  console.log(
    options.json ? JSON.stringify({ base: commit, changes, stopped, open }) : `${changeTable(changes)}\n\n${verdict}`,
  );
  return open ? 0 : 1;
}
