/**
 * Checks the environment variables that the library reads. The prefix is not ours alone: Kubernetes and Docker define
 * `PLASMID_PORT` and others for a service of that name, and applications have their own. So an unknown name is refused
 * only if it is a typo of one of these.
 */

import { showValue } from "./arguments.ts";
import { InvalidArgumentError } from "./errors.ts";
import { isTypo } from "./option-names.ts";

const PREFIX = "PLASMID_";

/** By name without the prefix: the values that a variable may have, or null if the code that reads it checks them. */
const VARIABLES: ReadonlyMap<string, readonly [valid: RegExp, advice: string] | null> = new Map([
  ["BACKEND", null],
  ["CAPTURE_CACHE", null],
  ["CODE_CACHE", null],
  ["CODEC_DEBUG", [/^[012]$/, "use 1 or 2, or unset it"]],
  ["COPY_THREADS", [/^([1-9]|[1-5]\d|6[0-4])$/, "use an integer from 1 to 64"]],
  ["DIRECTORY", null],
  ["GC", null],
  ["HUGE_PAGES", [/^[01]$/, "use 0 or 1"]],
  ["LIBRARY", null],
  // It would look like an application's own, and a program that sets it expects bytes that it would not get.
  ["MESSAGE_FORMAT", [/^$/, "unset it: the format cannot be chosen, and every process of a store reads the newest"]],
  ["POLLING", [/^(0|1|false|true|off|on)$/, "use 0 or 1"]],
]);

/** @throws InvalidArgumentError if a variable is misspelt, or has a value that would be ignored */
export function checkVariables(environment: Readonly<Record<string, string | undefined>> = process.env): void {
  for (const variable of Object.keys(environment)) {
    // An empty variable asks for nothing.
    if (!variable.startsWith(PREFIX) || !environment[variable]) continue;
    const name = variable.slice(PREFIX.length);
    const rule = VARIABLES.get(name);
    if (rule === undefined) checkSpelling(name);
    else if (rule !== null && !rule[0].test(environment[variable]))
      throw new InvalidArgumentError(`${variable} is ${showValue(environment[variable])}`, {}, rule[1]);
  }
}

function checkSpelling(name: string): void {
  const meant = VARIABLES.keys().find(known => isTypo(name.toUpperCase(), known));
  if (meant !== undefined)
    throw new InvalidArgumentError(`there is no variable ${PREFIX}${name}`, {}, `Did you mean ${PREFIX}${meant}?`);
}
