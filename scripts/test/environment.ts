/** The environment variables that select how tests run. */
import { randomInt } from "node:crypto";
import { builtLibrary } from "../paths.ts";

export type Environment = Record<string, string>;

/** Fewer repetitions, for C tests and for slow environments. */
export const quick: Environment = { PLASMID_TEST_QUICK: "1" };

/** All repetitions: see spec/support/long.ts. */
export const long: Environment = { PLASMID_TEST_LONG: "1" };

/**
 * Uses the debug library, which validates the whole segment after every operation. That is slow, so repetitions are
 * scaled down.
 */
export const checkedLibrary: Environment = { PLASMID_LIBRARY: builtLibrary("debug"), ...long, ...quick };

/** The runner chooses the seed of the random specs, so that it is known even after a crash or a hang. */
export const seeded: Environment = { PLASMID_TEST_SEED: process.env.PLASMID_TEST_SEED ?? String(randomInt(2 ** 31)) };

/** A command line with its variables, quoted for a shell. */
export function shellLine(env: Environment, command: readonly string[]): string {
  const variables = Object.entries(env).map(([name, value]) => `${name}=${quoted(value)}`);
  return [...variables, ...command.map(quoted)].join(" ");
}

function quoted(word: string): string {
  return /^[\w./=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
