import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { SharedDirectory } from "../../scripts/support/leftovers.ts";
import { LONG_HANG_MS, outputOf } from "./child-output.ts";

export interface Ended {
  code: number | null;
  stdout: string;
  stderr: string;
  /** Files that the program left in shared memory. */
  left: string[];
}

/** The result of a program that succeeded, without its output. */
export const well = { code: 0, stderr: "", left: [] as string[] };

let programs = 0;

/** Starts something that a program needs in its folder of stores. It may give the program other variables. */
export type Companion = (directory: string) => Promise<AsyncDisposable & { readonly env?: Record<string, string> }>;

/** Runs a Bun program in a process of its own, with a default folder of stores of its own. */
export async function runProgram(
  script: string,
  cwd: string,
  env = process.env,
  companion?: Companion,
): Promise<Ended> {
  using shared = new SharedDirectory(`plasmid-program-${process.pid}-${programs++}`);
  const beside = await companion?.(shared.env.PLASMID_DIRECTORY!);
  const command = script.endsWith(".test.ts") ? ["test", script] : [script];
  const child = Bun.spawn([process.execPath, ...command], {
    cwd,
    env: { ...env, ...shared.env, ...beside?.env },
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
  });
  const { stdout, stderr } = await outputOf(child, LONG_HANG_MS).finally(() => beside?.[Symbol.asyncDispose]());
  return { code: child.exitCode, stdout, stderr, left: await shared.left() };
}

/** A folder of its own outside the checkout, gone at the end of the block. */
export function temporaryFolder(name: string): { path: string } & Disposable {
  const path = mkdtempSync(join(tmpdir(), `plasmid-${name}-`));
  return { path, [Symbol.dispose]: () => rmSync(path, { recursive: true, force: true }) };
}

/** The environment of a program that inspects or reloads the package's modules, and so cannot use the runner's bundle. */
export const unbundled = { ...process.env, PLASMID_TEST_CODE: "" };

/** Lets the processes that start in a directory use the test runner's bundle, unless they get another bunfig.toml. */
export function preloadIn(directory: string): void {
  writeFileSync(
    join(directory, "bunfig.toml"),
    `preload = [${JSON.stringify(join(root, "scripts/test/preload.ts"))}]\n`,
  );
}

/** The packages that a program given as text may import, beside this one. */
const peers = ["@opentelemetry", "apache-arrow", "keyv", "unstorage"];

/** Whether a program defines tests, which only `bun test` runs. It prints them as errors. */
export function isSuite(text: string): boolean {
  return /^import \{[^}]*\btest\b[^}]*\} from "(bun|node):test"/m.test(text);
}

/** Runs a program given as text, in a folder where `plasmid-store` is this checkout. */
export async function runText(text: string, companion?: Companion, env = process.env): Promise<Ended> {
  using folder = temporaryFolder("snippet");
  mkdirSync(join(folder.path, "node_modules"));
  symlinkSync(root, join(folder.path, "node_modules", "plasmid-store"));
  for (const peer of peers) symlinkSync(join(root, "node_modules", peer), join(folder.path, "node_modules", peer));
  preloadIn(folder.path);
  const script = join(folder.path, isSuite(text) ? "snippet.test.ts" : "snippet.ts");
  writeFileSync(script, text);
  return await runProgram(script, folder.path, env, companion);
}
