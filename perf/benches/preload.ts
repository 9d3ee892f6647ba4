/**
 * Compares an application's first three starts with and without preloading the plugin that records which variables
 * closures capture. The application is a copy of this package's source. After `bun add --no-save zod lodash-es effect`,
 * those packages are measured too.
 */
import { cpSync, existsSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { diskDirectory, times } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const root = join(import.meta.dir, "../..");
const preload = join(root, "src/capture/index.ts");

/** Each application's source directory and entry module. */
const PROGRAMS = {
  "Plasmid's source": ["src", "index.ts"],
  zod: ["node_modules/zod/src", "index.ts"],
  "lodash-es": ["node_modules/lodash-es", "lodash.js"],
  effect: ["node_modules/effect/src", "index.ts"],
} as const;

for (const [name, [source, entry]] of Object.entries(PROGRAMS)) {
  if (!existsSync(join(root, source, entry))) continue;
  const project = join(diskDirectory, "preload");
  mkdirSync(project, { recursive: true, mode: 0o700 });
  try {
    cpSync(join(root, source), join(project, "program"), { recursive: true });
    // Without this link, Bun auto-installs imports into its own cache, where the plugin mistakes them for application
    // files.
    symlinkSync(join(root, "node_modules"), join(project, "node_modules"));
    writeFileSync(join(project, "package.json"), '{ "type": "module" }');
    writeFileSync(join(project, "main.ts"), `import * as all from "./program/${entry}"; if (!all) throw all;`);
    measure(name, project);
  } finally {
    rmSync(project, { recursive: true, force: true });
  }
}

/**
 * Times the application's first, second and third start. The first start fills the plugin's cache and is slow, so it is
 * repeated less often, and the other two begin with a copy of the filled cache.
 */
function measure(name: string, project: string): void {
  const cache = join(project, "cache");
  const filled = join(project, "filled");
  const preloaded = ["--preload", preload];
  const plain: number[] = [];
  const plainFirst: number[] = [];
  const starts: Record<"first" | "second" | "third", number[]> = { first: [], second: [], third: [] };
  for (let round = times(3, 1); round > 0; round--) {
    rmSync(cache, { recursive: true, force: true });
    plainFirst.push(start(project, []));
    starts.first.push(start(project, preloaded));
  }
  renameSync(cache, filled);
  for (let round = times(30); round > 0; round--) {
    rmSync(cache, { recursive: true, force: true });
    mkdirSync(cache, { mode: 0o700 });
    cpSync(filled, cache, { recursive: true });
    plain.push(start(project, []));
    starts.second.push(start(project, preloaded));
    starts.third.push(start(project, preloaded));
  }
  for (const [which, ms] of Object.entries(starts)) {
    const without = which === "first" ? plainFirst : plain;
    const ratio = sampleOf(quotients(without, ms));
    report({
      what: `${which} start of ${name} with the capture preload`,
      unit: "ms",
      measured: sampleOf(ms),
      limit: { what: "without it", measured: sampleOf(without) },
      ratio,
      note: "CPU time",
    });
  }
}

/** Starts the application, and returns its CPU time in ms, which is less noisy than wall time. */
function start(project: string, options: readonly string[]): number {
  const { success, stderr, resourceUsage } = Bun.spawnSync([process.execPath, ...options, "main.ts"], {
    cwd: project,
    env: { ...process.env, PLASMID_CAPTURE_CACHE: join(project, "cache") },
  });
  if (!success) throw new Error(`the application failed: ${stderr}`);
  return Number(resourceUsage.cpuTime.total) / 1000;
}
