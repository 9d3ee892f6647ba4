/** Loads the mutant that mutate.ts has chosen in place of its source file. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { applyMutant, type Mutant } from "./mutants.ts";

function edit(path: string, change: (source: string) => string): void {
  const filter = new RegExp(`^${RegExp.escape(path)}$`);
  const load = () => ({ contents: change(readFileSync(path, "utf8")), loader: "ts" as const });
  Bun.plugin({ name: path, setup: ({ onLoad }) => void onLoad({ filter }, load) });
}

const mutant = JSON.parse(process.env.PLASMID_TEST_MUTANT!) as Mutant;
edit(mutant.path, source => applyMutant(source, mutant));
// Shrinking a counterexample takes far longer than finding it, and only the verdict matters here.
edit(
  join(import.meta.dir, "../../spec/support/fast-check.ts"),
  source => `${source}\nfc.configureGlobal({ ...fc.readConfigureGlobal(), endOnFailure: true });`,
);
