/**
 * Mutation testing: runs specs once for each of some random one-line changes to the sources, and lists the changes that
 * all of them pass. The files stay as they are. A spec's child processes load the mutant too, but its Workers don't.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { run } from "../command.ts";
import { root } from "../paths.ts";
import { SharedDirectory } from "../support/leftovers.ts";
import { applyMutant, type Mutant, mutantsOf } from "./mutants.ts";

const USAGE = `usage: bun scripts/test/mutate.ts DIRECTORY SPEC… [OPTION…]
The specs run in the given order until one fails, so name the cheapest first.
  --count N       the number of mutants (default: 20)
  --seed N        selects the mutants, and is the specs' PLASMID_TEST_SEED (default: random)
  --only REGEXP   only mutants whose "FILE:LINE: NEW CODE" matches, such as "cancel.ts:33:"
  --test REGEXP   only the tests whose names match
  --list          print the mutants without running them`;

const text = { type: "string" } as const;
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { count: text, seed: text, only: text, test: text, list: { type: "boolean" } },
});
const [directory, ...specs] = positionals.map(path => resolve(path));
const count = Number(values.count ?? 20);
const seed = Number(values.seed ?? Date.now() % 1_000_000);
if (directory === undefined || specs.length === 0 || !(count > 0) || !Number.isInteger(seed)) {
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

interface Seconds {
  cpu: number;
  elapsed: number;
}

// A run that is killed leaves its stores and temporary files behind, so each run gets directories of its own.
let scratch: DisposableStack | undefined;
process.on("exit", () => scratch?.dispose());

async function runSpec(spec: string, mutant: Mutant, limit: Seconds): Promise<Seconds & { failure?: string }> {
  using directories = new DisposableStack();
  scratch = directories;
  const shared = directories.use(new SharedDirectory(`plasmid-mutate-${process.pid}`));
  const temporary = mkdtempSync(join(tmpdir(), "mutate-"));
  directories.defer(() => rmSync(temporary, { recursive: true, force: true }));
  const env = {
    ...shared.env,
    TMPDIR: temporary,
    BUN_OPTIONS: `--preload=${join(import.meta.dir, "mutate-preload.ts")}`,
    PLASMID_TEST_ROOT: shared.path,
    PLASMID_TEST_SEED: String(seed),
    PLASMID_TEST_MUTANT: JSON.stringify(mutant),
  };
  const filter = values.test === undefined ? [] : ["--test-name-pattern", values.test, "--pass-with-no-tests"];
  const test = [process.execPath, "test", "--bail", "--timeout", "600000", ...filter, spec];
  const limited = ["sh", "-c", `ulimit -c 0; ulimit -t ${Math.ceil(limit.cpu)}; exec "$@"`, "sh", ...test];
  const start = performance.now();
  const { code, output, cpuS = 0 } = await run(limited, { env, timeoutMs: Math.ceil(limit.elapsed) * 1000 });
  const seconds = { cpu: cpuS, elapsed: (performance.now() - start) / 1000 };
  if (code === 0) return seconds;
  const reason =
    /^\(fail\) (.*?)(?: \[[\d.]+ms\])?$/m.exec(output) ??
    /^((?:did not end|ended by|\w*error:) [^;\n]*)/im.exec(output);
  return { ...seconds, failure: `${basename(spec)}: ${reason?.[1]?.slice(0, 120) ?? "failed"}` };
}

const limits = new Map<string, Seconds>();

/** Runs a spec on unchanged code when it is first needed, and returns the times after which it counts as hanging. */
async function limitOf(spec: string, mutant: Mutant): Promise<Seconds> {
  if (limits.has(spec)) return limits.get(spec)!;
  const unchanged = { ...mutant, after: mutant.before };
  const { failure, cpu, elapsed } = await runSpec(spec, unchanged, { cpu: 3600, elapsed: 3600 });
  if (failure !== undefined) {
    console.error(`A spec fails without a mutant: ${failure}`);
    process.exit(2);
  }
  console.log(`${relative(root, spec)} passes without a mutant, in ${cpu.toFixed(1)} CPU seconds`);
  // Only the limit on CPU time is tight, so that a busy machine does not make a mutant look like an endless loop.
  return limits.getOrInsert(spec, { cpu: 2 * cpu + 2, elapsed: 5 * elapsed + 10 });
}

/** Returns the first failure, or undefined if the mutant survives all specs. */
async function failureOf(mutant: Mutant): Promise<string | undefined> {
  for (const spec of specs) {
    const { failure } = await runSpec(spec, mutant, await limitOf(spec, mutant));
    if (failure !== undefined) return failure;
  }
  return undefined;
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

let survivors = 0;
for (const mutant of mutants) {
  const failure = await failureOf(mutant);
  console.log(`${failure === undefined ? "SURVIVED" : "killed  "} ${labelOf(mutant)}`);
  console.log(`         ${failure ?? `was: ${mutant.before.trim()}`}`);
  if (failure === undefined) survivors++;
}
console.log(`${mutants.length - survivors} killed, ${survivors} survived`);
process.exit(survivors === 0 ? 0 : 1);
