import { existsSync } from "node:fs";
import { isCI } from "../test/environment.ts";
import { installDebianPackages, missingInCI } from "../tools/debian.ts";

/** A tool that a platform needs is missing, and cannot be installed here. Its tests are skipped. */
export class MissingError extends Error {}

/** Installs Debian packages unless their `files` exist. If that fails, the tests are skipped, except in CI. */
export async function requirePackages(names: readonly string[], files: readonly string[]): Promise<void> {
  if (files.every(existsSync)) return;
  const aptOutput = await installDebianPackages(names);
  const missing = files.find(file => !existsSync(file));
  if (missing === undefined) return;
  if (isCI) throw new Error(missingInCI(names, aptOutput));
  throw new MissingError(`${missing} is missing: install ${names.join(" ")}`);
}
