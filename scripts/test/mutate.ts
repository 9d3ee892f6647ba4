/**
 * Mutation testing: runs a spec once for each of some random one-line changes to the sources, and lists those that it
 * passes. The files stay as they are, and child processes of the spec load the originals.
 */
import { readdirSync, readFileSync } from "node:fs";
import { basename, join, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { applyMutant, type Mutant, mutantsOf } from "./mutants.ts";

const USAGE = `usage: bun scripts/test/mutate.ts DIRECTORY SPEC [OPTION…]
  --count N       the number of mutants (default: 20)
  --seed N        selects the mutants, and is the spec's PLASMID_TEST_SEED (default: random)
  --only REGEXP   only mutants whose "FILE:LINE: NEW CODE" matches, such as "cancel.ts:33:"
  --test REGEXP   only the tests whose names match
  --list          print the mutants without running them`;

const text = { type: "string" } as const;
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { count: text, seed: text, only: text, test: text, list: { type: "boolean" } },
});
const [directory, spec] = positionals.map(path => resolve(path));
const count = Number(values.count ?? 20);
const seed = Number(values.seed ?? Date.now() % 1_000_000);
if (directory === undefined || spec === undefined || !(count > 0) || !Number.isInteger(seed)) {
  console.error(USAGE);
  process.exit(2);
}

const transpiler = new Bun.Transpiler({ loader: "ts" });

function changesCode(mutant: Mutant): boolean {
  const source = readFileSync(mutant.path, "utf8");
  try {
    return transpiler.transformSync(applyMutant(source, mutant)) !== transpiler.transformSync(source);
  } catch {
    return false;
  }
}

function labelOf({ path, line, after }: Mutant): string {
  return `${basename(path)}:${line}: ${after.trim()}`;
}

// The limit is on CPU time, so that a busy machine does not make a mutant look like an endless loop.
function run(mutant: Mutant | undefined, maxSeconds: number): { failure: string | undefined; seconds: number } {
  const preload = mutant === undefined ? [] : ["--preload", join(import.meta.dir, "mutate-preload.ts")];
  const filter = values.test === undefined ? [] : ["--test-name-pattern", values.test];
  const test = [process.execPath, "test", "--bail", "--timeout", "600000", ...preload, ...filter, spec!];
  const env = { ...process.env, PLASMID_TEST_SEED: String(seed), PLASMID_TEST_MUTANT: JSON.stringify(mutant) };
  const limited = ["sh", "-c", `ulimit -c 0; ulimit -t ${Math.ceil(maxSeconds)}; exec "$@"`, "sh", ...test];
  const { success, signalCode, stderr, resourceUsage } = Bun.spawnSync(limited, { env });
  const error = [...stderr.toString().matchAll(/^\w*error: (.*)/gim)].at(-1)?.[1]?.slice(0, 120);
  const failure = success ? undefined : String(signalCode ?? error ?? "failed");
  return { failure, seconds: Number(resourceUsage.cpuTime.total) / 1e6 };
}

const only = new RegExp(values.only ?? "");
const candidates = readdirSync(directory)
  .filter(name => name.endsWith(".ts"))
  .flatMap(name => mutantsOf(join(directory, name), readFileSync(join(directory, name), "utf8")))
  .filter(mutant => only.test(labelOf(mutant)));
// Ranked without line numbers, so that a seed selects mostly the same mutants after an edit.
const rankOf = ({ before, after }: Mutant) => Bun.hash.murmur32v3(`${seed} ${before} ${after}`);
const ranked = candidates.sort((a, b) => rankOf(a) - rankOf(b));
const mutants = [...ranked.values().filter(changesCode).take(count)];
console.log(`${mutants.length} of about ${candidates.length} mutants of ${relative(".", directory)}, seed ${seed}`);
if (values.list) {
  for (const mutant of mutants) console.log(labelOf(mutant));
  process.exit(0);
}

const baseline = run(undefined, 3600);
if (baseline.failure !== undefined) {
  console.error(`The spec fails without a mutant: ${baseline.failure}`);
  process.exit(2);
}
let survivors = 0;
for (const mutant of mutants) {
  const { failure, seconds } = run(mutant, 2 * baseline.seconds + 2);
  console.log(`${failure === undefined ? "SURVIVED" : "killed  "} ${labelOf(mutant)}`);
  console.log(
    `         ${failure === undefined ? `was: ${mutant.before.trim()}` : `${seconds.toFixed(1)} s: ${failure}`}`,
  );
  if (failure === undefined) survivors++;
}
console.log(`${mutants.length - survivors} killed, ${survivors} survived`);
process.exit(survivors === 0 ? 0 : 1);
