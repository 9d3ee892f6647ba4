/**
 * With PLASMID_TEST_DELAYS=1, every process of a spec is delayed at random when it starts, after it has started a child,
 * and while it runs. That reveals tests, examples and product code that rely on which process is faster.
 * In the C tests, single threads are delayed.
 */
import { renameSync } from "node:fs";
import { join } from "node:path";
import { run } from "../command.ts";
import { root } from "../paths.ts";
import type { Environment } from "./environment.ts";

let library: Promise<string> | undefined;
let threadLibrary: Promise<string> | undefined;

async function buildLibrary(name: string): Promise<string> {
  const path = join(root, "build", `${name}.so`);
  // Renamed into place, because the processes of another command may have mapped it.
  const temporary = `${path}.${process.pid}`;
  const flags = ["-shared", "-fPIC", "-O2", "-Wall", "-Wextra", "-Werror", "-Wl,-z,now", "-o", temporary];
  const { code, output } = await run([process.env.CC ?? "cc", ...flags, join(import.meta.dir, `${name}.c`), "-ldl"]);
  if (code !== 0) throw new Error(`${name}.c cannot be compiled:\n${output}`);
  renameSync(temporary, path);
  return path;
}

/** Returns the variables that delay the processes of a spec, if its environment asks for that. */
export async function delaysFor(
  spec: string,
  { PLASMID_TEST_DELAYS, PLASMID_TEST_SEED }: Environment,
): Promise<Environment> {
  if (!PLASMID_TEST_DELAYS) return {};
  library ??= buildLibrary("delays");
  return { LD_PRELOAD: await library, PLASMID_TEST_DELAY_SEED: String(Bun.hash.crc32(`${PLASMID_TEST_SEED} ${spec}`)) };
}

/** Returns the variables that delay the threads of C tests, if their environment asks for that. */
export async function threadDelaysFor({ PLASMID_TEST_DELAYS }: Environment): Promise<Environment> {
  if (!PLASMID_TEST_DELAYS) return {};
  threadLibrary ??= buildLibrary("thread-delays");
  return { LD_PRELOAD: await threadLibrary };
}
