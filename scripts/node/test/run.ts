/** Runs a spec file on Node.js. It takes the arguments of `bun test`, and prints and reports its results alike. */
import { writeFileSync, writeSync } from "node:fs";
import { resolve } from "node:path";
import { inspect, parseArgs, stripVTControlCharacters } from "node:util";
import { file, type Group, type Test } from "./bun-test.ts";

const text = { type: "string" } as const;
const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { timeout: text, "test-name-pattern": text, reporter: text, "reporter-outfile": text },
});
const selected = new RegExp(values["test-name-pattern"] ?? "");

// Tests replace the globals.
const { setTimeout, clearTimeout } = globalThis;
const exit = process.exit.bind(process);

const cases: string[] = [];
let passCount = 0;
let hasFailed = false;

function print(text: string): void {
  for (let bytes = Buffer.from(`${text}\n`); bytes.length > 0;) {
    try {
      bytes = bytes.subarray(writeSync(2, bytes));
    } catch {
      // The pipe is full.
    }
  }
}

function printError(error: unknown): void {
  hasFailed = true;
  for (let each = error, depth = 0; each !== undefined && depth < 3; each = (each as Error)?.cause, depth++)
    print(stripVTControlCharacters((each as Error)?.stack ?? inspect(each)).slice(0, 3000));
}

/** An error that nothing catches fails the running test. */
let onUncaught: (error: unknown) => void = printError;
process.on("uncaughtException", error => onUncaught(error));

/** Returns whether all of them succeeded. */
async function attempt(steps: readonly (() => unknown)[], timeoutMs = Number(values.timeout ?? 60_000)) {
  const { promise: interrupted, reject } = Promise.withResolvers<never>();
  const timer = setTimeout(() => reject(new Error(`timed out after ${timeoutMs} ms`)), timeoutMs);
  onUncaught = reject;
  try {
    for (const step of steps) await Promise.race([interrupted, step()]);
    return true;
  } catch (error) {
    printError(error);
    return false;
  } finally {
    clearTimeout(timer);
    onUncaught = printError;
  }
}

async function runTest({ name, work, isSkipped, timeoutMs }: Test, groups: readonly Group[]): Promise<void> {
  const names = [...groups.slice(1).map(group => group.name), name];
  const isSelected = selected.test(names.join(" "));
  const escaped = names.join(" > ").replace(/[&<>"]/g, character => `&#${character.charCodeAt(0)};`);
  cases.push(`<testcase name="${escaped}">${isSkipped || !isSelected ? "<skipped/>" : ""}</testcase>`);
  if (!isSelected) return;
  if (isSkipped) return print(`(skip) ${names.join(" > ")}`);
  const hasPassed = await attempt([...groups.flatMap(({ hooks }) => hooks.beforeEach), work], timeoutMs);
  const hasEnded = await attempt(groups.toReversed().flatMap(({ hooks }) => hooks.afterEach));
  if (hasPassed && hasEnded) passCount++;
  print(`(${hasPassed && hasEnded ? "pass" : "fail"}) ${names.join(" > ")}`);
  // As in Bun, the event loop turns between tests.
  await new Promise(resolve => setTimeout(resolve));
}

function hasSelectedTest({ items }: Group, path: readonly string[]): boolean {
  return items.some(item =>
    "items" in item ? hasSelectedTest(item, [...path, item.name]) : selected.test([...path, item.name].join(" ")),
  );
}

async function runGroup(groups: readonly Group[]): Promise<void> {
  const group = groups.at(-1)!;
  const { items, hooks } = group;
  const path = groups.slice(1).map(({ name }) => name);
  // As in Bun, a group whose tests are all filtered out runs no hooks.
  const isSkipped = group.isSkipped || (path.length > 0 && !hasSelectedTest(group, path));
  if (!isSkipped) await attempt(hooks.beforeAll);
  for (const item of items) await ("items" in item ? runGroup([...groups, item]) : runTest(item, groups));
  if (!isSkipped) await attempt(hooks.afterAll);
}

if (await attempt([() => import(resolve(positionals[1]!))])) await runGroup([file]);
const report = values["reporter-outfile"];
if (report !== undefined) writeFileSync(report, `<testsuite name="">${cases.join("")}</testsuite>`);
print(` ${passCount} pass${hasFailed ? "" : "\n 0 fail"}`);
exit(hasFailed ? 1 : 0);
