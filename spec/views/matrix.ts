/**
 * No slow consumer of a view gets other bytes than the view's, however the application lets it go. The cells are the
 * product of sources.ts, releases.ts and consumers.ts. PLASMID_TEST_CELLS selects cells by a regular expression for
 * their names.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { SharedDirectory } from "../../scripts/support/leftovers.ts";
import { selfSigned, withoutOpenssl } from "../support/certificate.ts";
import { LONG_HANG_MS, waitForChild } from "../support/child-output.ts";
import { temporaryFolder } from "../support/program.ts";
import { compileSlowAddon } from "../support/slow-addon.ts";
import { CONSUMERS } from "./consumers.ts";
import type { Batch } from "./program.ts";
import { RELEASES } from "./releases.ts";
import { SOURCES } from "./sources.ts";

const SELECTED = new RegExp(process.env.PLASMID_TEST_CELLS ?? "");

/**
 * A runtime may truncate, hang or abort if the application detaches an ordinary buffer that a stream is using. This batch
 * finds out, and the same is then tolerated where the application detaches a view. Other bytes never are.
 */
const ORDINARY: Batch = { release: "transfer an ordinary buffer", sources: [] };

/** The end of `lease.use`, a draft or a version with `retireAfter` is documented to detach its views on Bun. */
const DETACHED_ON_BUN = /lease\.use|leased SharedMap|retireAfter|draft/;

/** Whether the application detaches the very buffer that it gave to the consumer. */
function detachesOwnView(release: string, source: string, isBun: boolean): boolean {
  const { transfers } = RELEASES[release]!;
  if (transfers === "the same view" || (isBun && DETACHED_ON_BUN.test(source))) return true;
  return transfers !== undefined && SOURCES[source]!.isShared === true;
}

/** The exceptions that SECURITY.md lists for native code on Bun. These cells could read unmapped memory. */
function breaksRulesOnBun(consumer: string, release: string, source: string): boolean {
  if (consumer !== "native code") return false;
  return /lease\.use|leased SharedMap|unsafeReuse/.test(source) || RELEASES[release]!.transfers === "the same view";
}

/** `link` lets the programs in a directory import the package. */
export function testViews(runtime: string, link: (directory: string) => unknown): void {
  const isOwnDetach = (release: string, source: string) =>
    detachesOwnView(release, source, runtime === process.execPath);
  const project = temporaryFolder("views");
  const shared = new SharedDirectory(`plasmid-views-${process.pid}`);

  beforeAll(async () => {
    await link(project.path);
    // Node.js would otherwise strip the types again in each process.
    const entrypoints = ["program", "arguments", "rereads", "writes", "tasks"].map(name =>
      join(import.meta.dir, `${name}.ts`),
    );
    const naming = { entry: "[name].mjs", chunk: "[hash].mjs" };
    const external = ["plasmid-store"];
    await Bun.build({ entrypoints, naming, external, splitting: true, target: "node", outdir: project.path });
    compileSlowAddon(project.path);
    if (!withoutOpenssl) selfSigned(project.path);
  }, 60_000);
  afterAll(() => {
    shared[Symbol.dispose]();
    project[Symbol.dispose]();
  });

  /** Returns the program's lines of JSON, and how it failed if it did. */
  async function run<T>(...command: string[]): Promise<{ lines: T[]; crash?: string }> {
    // Each write to a FIFO blocks a thread.
    const env = { NODE_OPTIONS: "--expose-gc --disable-warning=ExperimentalWarning", UV_THREADPOOL_SIZE: "64" };
    const child = Bun.spawn([runtime, ...command], {
      cwd: project.path,
      env: { ...process.env, ...shared.env, ...env },
      stdio: ["ignore", "pipe", "pipe"],
    });
    const output = Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
    const hang = await waitForChild(child, output, () => "", LONG_HANG_MS).then(
      () => undefined,
      () => "a timeout",
    );
    const [stdout, stderr] = await output;
    const lines = stdout.split("\n").flatMap(line => (line === "" ? [] : [JSON.parse(line) as T]));
    if (child.exitCode === 0) return { lines };
    return {
      lines,
      crash: `${hang ?? child.signalCode ?? `exit code ${child.exitCode}`}\n${stderr.trim().slice(0, 1000)}`,
    };
  }

  async function failuresOf(consumer: string, releases: readonly string[]): Promise<string[]> {
    const batchesOf = (isRun: (release: string, source: string) => boolean): Batch[] =>
      releases
        .map(release => ({ release, sources: Object.keys(SOURCES).filter(source => isRun(release, source)) }))
        .filter(({ sources }) => sources.length > 0);
    const isSelected = (release: string, source: string) =>
      SELECTED.test(`${consumer} | ${release} | ${source}`) &&
      !(runtime === process.execPath && breaksRulesOnBun(consumer, release, source));
    let pending = batchesOf(isSelected);
    if (pending.length > 0) pending.unshift(ORDINARY);
    const failures: string[] = [];
    let ordinary: string[] = [];
    // After a crash, a new process continues with the next batch.
    while (pending.length > 0) {
      const { lines, crash } = await run<string[]>("program.mjs", consumer, JSON.stringify(pending));
      for (const verdicts of lines) {
        const batch = pending.shift()!;
        if (batch === ORDINARY) ordinary = verdicts.filter(verdict => verdict !== "other bytes");
        for (const [i, source] of batch.sources.entries()) {
          const isExcused = ordinary.includes(verdicts[i]!) && isOwnDetach(batch.release, source);
          if (verdicts[i] !== "whole" && verdicts[i] !== "error" && !isExcused)
            failures.push(`${batch.release} | ${source}: ${verdicts[i]}`);
        }
      }
      if (crash === undefined) break;
      const batch = pending.shift();
      if (batch === ORDINARY && !crash.includes("AssertionError"))
        pending = batchesOf((release, source) => isSelected(release, source) && !isOwnDetach(release, source));
      else failures.push(`${batch?.release ?? "at the end"}: the process ended with ${crash}`);
    }
    return failures;
  }

  /** Runs a program that prints a verdict for each cell. */
  async function expectWhole(program: string): Promise<void> {
    const { lines, crash } = await run<Record<string, string>>(program);
    expect(crash).toBeUndefined();
    const failures = Object.entries(lines[0]!).filter(([, verdict]) => verdict !== "whole");
    expectNone(failures.map(([cell, verdict]) => `${cell}: ${verdict}`));
  }

  describe.skipIf(withoutOpenssl)("a slow consumer gets a view's bytes or an error", () => {
    for (const consumer of Object.keys(CONSUMERS))
      test(consumer, async () => expectNone(await failuresOf(consumer, Object.keys(RELEASES))), 2 * LONG_HANG_MS);

    test("the arguments of tasks and actors", () => expectWhole("arguments.mjs"));
  });

  test("reads are intact after another caller has transferred or overwritten its view", () =>
    expectWhole("rereads.mjs"));

  test("a write to one of two reads does not reach the other", () => expectWhole("writes.mjs"));
}

function expectNone(failures: string[]): void {
  if (failures.length > 0) throw new Error(`${failures.length} failed:\n${failures.join("\n")}`);
}
