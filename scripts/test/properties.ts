/** `bun run verify:properties`: the specs that have property tests, with a chosen seed and number of runs. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { attempt } from "../../src/base/attempt.ts";
import { root } from "../paths.ts";
import { FEATURE_PROGRAMS } from "../tools/programs.ts";
import { seeded } from "./environment.ts";
import { runSpecs, specsBelow } from "./specs.ts";
import { commandArguments, runCommand } from "./steps.ts";

const USAGE = `bun run verify:properties [--seed N] [--runs N] [FILTER…]

Runs the specs that have property tests, and whose paths contain a filter. The default filter is spec/codec.
  --seed N   selects the generated cases (default: random)
  --runs N   the number of cases for each property (default: each has its own)`;

/** It uses fast-check only through its helpers. */
const COMBINED_MODEL = "spec/store/combined/model.spec.ts";

const options = { seed: { type: "string" }, runs: { type: "string" } } as const;
const parsed = attempt(() => parseArgs({ args: commandArguments(), options, allowPositionals: true }));
const { seed = seeded.PLASMID_TEST_SEED!, runs = "" } = parsed?.values ?? {};
const filters = parsed?.positionals.length ? parsed.positionals : ["spec/codec"];
const chosen = specsBelow("spec")
  .filter(spec => filters.some(filter => spec.includes(filter)))
  .filter(spec => spec === COMBINED_MODEL || readFileSync(join(root, spec), "utf8").includes("support/fast-check.ts"));

if (parsed === undefined || !/^\d+$/.test(seed) || !/^([1-9]\d*)?$/.test(runs) || chosen.length === 0) {
  console.error(chosen.length === 0 ? `No spec with property tests matches ${filters.join(" or ")}.` : USAGE);
  process.exit(2);
}

const env = { PLASMID_TEST_SEED: seed, PLASMID_TEST_RUNS: runs };
const slowness = Math.min(1 + Math.floor(Number(runs) / 100), 1000);
await runCommand("properties", FEATURE_PROGRAMS, report =>
  report.step(`properties, seed ${seed}`, () => runSpecs(chosen, { env, slowness })),
);
