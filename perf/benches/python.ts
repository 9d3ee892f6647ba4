/**
 * Puts and gets from Python, compared with `multiprocessing.shared_memory` (which shares only bytes) and pickle 5.
 * Transferring the pickled bytes is not timed.
 */
import { join } from "node:path";
import { findPython } from "../../scripts/tools/python.ts";
import { directory, times } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const READER = join(import.meta.dir, "children", "python_reader.py");
const PACKAGE = join(import.meta.dir, "..", "..", "python");

type Times = Record<string, number[]>;

async function measure(python: string): Promise<Times> {
  const child = Bun.spawn([python, READER, directory, String(times(30))], {
    env: { ...process.env, PYTHONPATH: PACKAGE },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const text = await child.stdout.text();
  if ((await child.exited) !== 0) throw new Error("the Python program failed");
  return JSON.parse(text) as Times;
}

/** Reports one row for each alternative that the store is compared with. */
function compare(all: Times, work: string, what: string): void {
  const own = all[work]!;
  const measured = sampleOf(own);
  for (const peer of ["shared_memory", "pickle"]) {
    const theirs = all[`${work} beside ${peer}`];
    if (theirs === undefined) continue;
    report({
      what: `Python: ${what}`,
      unit: "µs",
      measured,
      limit: { what: peer === "pickle" ? "pickle 5" : peer, measured: sampleOf(theirs) },
      ratio: sampleOf(quotients(theirs, own)),
    });
  }
}

const python = findPython("numpy");
if (python === undefined) {
  console.error("python: not measured, because no python3 with numpy is installed");
} else {
  const all = await measure(python);
  compare(all, "get", "get of 200 MB");
  compare(all, "put", "put of 200 MB");
  compare(all, "small get", "get of a record of 5 fields");
  compare(all, "small put", "put of a record of 5 fields");
  for (const list of ["records", "floats", "strings"]) {
    compare(all, `${list} get`, `get of a list of 10,000 ${list}`);
    compare(all, `${list} put`, `put of a list of 10,000 ${list}`);
  }
}
