import { afterAll, beforeAll } from "bun:test";
import { join } from "node:path";
import type { Subprocess } from "bun";
import { root } from "../../scripts/paths.ts";
import { writeTo } from "../../scripts/support/child-input.ts";
import { libraryPaths } from "../../src/native/library.ts";
import { directory } from "../store/fresh.ts";
import { LONG_HANG_MS, outputOf } from "../support/child-output.ts";
import { temporaryFolder } from "../support/program.ts";

export interface Ran {
  code: number;
  out: string;
  err: string;
}

const main = join(root, "src/cli/main.ts");
const memoryThread = join(root, "src/server/memory/memory-worker-main.ts");
/** The tests must not depend on these variables. */
const env = { ...process.env, PLASMID_DIRECTORY: directory, PLASMID_STORE: undefined, NO_COLOR: undefined };

/** With this variable, the tests still run on Bun, but start the program with that Node.js. */
export const node = process.env.PLASMID_TEST_CLI_NODE;
export const COMMAND: string[] = node ? [node, join(root, "src/cli/plasmid.js")] : [process.execPath, main];

const FROM_SOURCE = { command: COMMAND, env };
let program: { command: string[]; env: Record<string, string | undefined> } = FROM_SOURCE;

/**
 * Lets the tests of this file start the program compiled to bytecode. Compiling takes as long as ten starts from the source, and
 * each start then takes a quarter of the time.
 */
export function precompileProgram(): void {
  if (node) return;
  let folder: ReturnType<typeof temporaryFolder> | undefined;
  beforeAll(async () => {
    folder = temporaryFolder("cli");
    const file = join(folder.path, "plasmid");
    const options = ["--compile", "--bytecode", "--splitting", "--format=esm", `--outfile=${file}`];
    await Bun.$`${process.execPath} build ${main} ${memoryThread} ${options}`.cwd(folder.path).quiet();
    const [library] = libraryPaths();
    program = { command: [file], env: { ...env, PLASMID_LIBRARY: library } };
  }, 60_000);
  afterAll(() => {
    program = FROM_SOURCE;
    folder?.[Symbol.dispose]();
  });
}

/** Starts the program. Its stores are those of `freshStore`. */
export function start(
  args: readonly string[],
  variables: Record<string, string> = {},
): Subprocess<"pipe", "pipe", "pipe"> {
  return Bun.spawn([...program.command, ...args], {
    env: { ...program.env, ...variables },
    stdin: "pipe",
    stdout: "pipe",
    stderr: "pipe",
  });
}

/** Runs the program to its end, with this standard input. */
export async function run(args: readonly string[], input: string | Uint8Array = ""): Promise<Ran> {
  const child = start(args);
  writeTo(child.stdin, input);
  child.stdin.end();
  const { stdout: out, stderr: err } = await outputOf(child, LONG_HANG_MS);
  return { code: await child.exited, out, err };
}

/** Runs the program, which has to succeed. Returns its output. */
export async function output(args: readonly string[], input?: string | Uint8Array): Promise<string> {
  const { code, out, err } = await run(args, input);
  if (code !== 0 || err !== "") throw new Error(`plasmid ${args.join(" ")} exits with ${code}: ${err}`);
  return out;
}
