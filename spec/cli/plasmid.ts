import { join } from "node:path";
import type { Subprocess } from "bun";
import { root } from "../../scripts/paths.ts";
import { writeTo } from "../../scripts/support/child-input.ts";
import { directory } from "../store/fresh.ts";

export interface Ran {
  code: number;
  out: string;
  err: string;
}

const main = join(root, "src/cli/main.ts");
/** The tests must not depend on these variables. */
const env = { ...process.env, PLASMID_DIRECTORY: directory, PLASMID_STORE: undefined, NO_COLOR: undefined };

/** Starts the program. Its stores are those of `freshStore`. */
export function start(
  args: readonly string[],
  variables: Record<string, string> = {},
): Subprocess<"pipe", "pipe", "pipe"> {
  return Bun.spawn([process.execPath, main, ...args], {
    env: { ...env, ...variables },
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
  const [out, err] = await Promise.all([child.stdout.text(), child.stderr.text()]);
  return { code: await child.exited, out, err };
}

/** Runs the program, which has to succeed. Returns its output. */
export async function output(args: readonly string[], input?: string | Uint8Array): Promise<string> {
  const { code, out, err } = await run(args, input);
  if (code !== 0 || err !== "") throw new Error(`plasmid ${args.join(" ")} exits with ${code}: ${err}`);
  return out;
}
