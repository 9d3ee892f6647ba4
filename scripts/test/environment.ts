/** The environment variables that select how tests run. */
import { randomInt } from "node:crypto";
import { builtLibrary } from "../paths.ts";

export type Environment = Record<string, string>;

const isOn = (variable: string): boolean => !["", "0", "false"].includes(process.env[variable] ?? "");

/** In CI, a step that runs no test is a failure. */
export const isCI = isOn("CI");

/** The timeout per test. It is long because some tests run hundreds of garbage collections, even on a busy machine. */
export const TEST_TIMEOUT_MS = 60_000;

/** Makes tests run fewer repetitions. Used for the C tests and on slow platforms. */
export const quick: Environment = { PLASMID_TEST_QUICK: "1" };

/** Makes specs run their full number of repetitions (see spec/support/long.ts). */
export const long: Environment = { PLASMID_TEST_LONG: "1" };

/**
 * Uses the debug library, which validates the whole segment after every operation. That is slow, so repetitions are
 * scaled down.
 */
export const checkedLibrary: Environment = { PLASMID_LIBRARY: builtLibrary("debug"), ...long, ...quick };

/** Sets the seed for randomized specs. The runner picks it, so that it can report the seed even if a spec crashes. */
export const seeded: Environment = { PLASMID_TEST_SEED: process.env.PLASMID_TEST_SEED ?? String(randomInt(2 ** 31)) };

/** Delays the processes of specs at random, if the command was asked to (see delays.ts). */
export const delayed: Environment = isOn("PLASMID_TEST_DELAYS") ? { PLASMID_TEST_DELAYS: "1" } : {};

/** A command line with its variables, quoted for a shell. */
export function shellLine(env: Environment, command: readonly string[]): string {
  const variables = Object.entries(env).map(([name, value]) => `${name}=${quoted(value)}`);
  return [...variables, ...command.map(quoted)].join(" ");
}

function quoted(word: string): string {
  return /^[\w./=-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
