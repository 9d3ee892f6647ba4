import { readFileSync } from "node:fs";
import { parse, TomlError } from "smol-toml";
import { editDistance } from "../../base/option-names.ts";
import { decodeText } from "../../base/text/text-file.ts";
import { checkVariables } from "../../base/variables.ts";
import { SETTINGS, variableOf } from "./list.ts";
import { SettingsError } from "./settings-error.ts";

/** Environment variable equivalent to `--config`. */
export const CONFIG_VARIABLE = "PLASMID_CONFIG";

/** A value from the configuration file, with its location. */
export interface FromFile {
  value: unknown;
  /** The file and the line: `plasmid.toml:3`. */
  location: string;
  /** 1-based column; undefined if the line is unknown. */
  column?: number;
}

/** Reads a TOML file. @throws SettingsError with the file, the line and the column */
export function readConfigFile(file: string): Map<string, FromFile> {
  let text: string;
  try {
    text = decodeText(readFileSync(file));
  } catch (error) {
    throw new SettingsError(`${file} cannot be read: ${(error as Error).message}`);
  }
  let table: object;
  try {
    table = parse(text);
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    // Keep the first line only; the rest is a source excerpt.
    const reason = error.message.split("\n")[0]!.replace(/^Invalid TOML document: /, "");
    throw new SettingsError(`${file}:${error.line}:${error.column}: this is not valid TOML: ${reason}`);
  }
  const found = new Map<string, FromFile>();
  for (const [key, value] of Object.entries(table)) {
    // Check each key before locating the next. Locating reparses the file, which is slow if it has many unknown keys.
    found.set(key, { value, ...locateKey(file, text, key) });
    checkKey(key, found.get(key)!);
  }
  return found;
}

/** @throws SettingsError for an unknown key, suggesting the closest known one */
function checkKey(key: string, { location, column }: FromFile): void {
  const known = SETTINGS.map(({ name }) => name as string);
  if (known.includes(key)) return;
  const nearest = nearestOf(known, key);
  const hint =
    distance(nearest, key) <= Math.max(2, key.length / 2)
      ? `did you mean "${nearest}"?`
      : `valid keys are ${known.join(", ")}`;
  const where = column === undefined ? location : `${location}:${column}`;
  throw new SettingsError(`${where}: unknown key ${JSON.stringify(key)}; ${hint}`);
}

/**
 * Returns the line and column of a top-level key. The parser reports positions only in errors, so this prepends a
 * second definition of the key and reads the position from the duplicate-key error.
 */
function locateKey(file: string, text: string, key: string): Pick<FromFile, "location" | "column"> {
  try {
    parse(`${JSON.stringify(key)} = 0\n${text}`);
  } catch (error) {
    if (error instanceof TomlError && error.line > 1) {
      return { location: `${file}:${error.line - 1}`, column: error.column };
    }
  }
  return { location: file };
}

/**
 * Removes the variables that Kubernetes and Docker links define for a service whose name starts with `plasmid`. Only two
 * kinds can resemble a setting, `ALIAS_PORT=tcp://…` and Docker's `ALIAS_NAME=/container/alias`, and their values
 * distinguish them from mistakes.
 */
export function withoutServiceLinks(
  environment: Record<string, string | undefined>,
): Record<string, string | undefined> {
  const isLink = (name: string, value = "") => {
    if (name.endsWith("_PORT")) return /^(tcp|udp|sctp):\/\//.test(value);
    const alias = /^\/[^/]+\/([^/]+)$/.exec(value)?.[1];
    return alias !== undefined && name === `${alias.toUpperCase().replaceAll("-", "_")}_NAME`;
  };
  return Object.fromEntries(Object.entries(environment).filter(([name, value]) => !isLink(name, value)));
}

/**
 * Rejects likely misspellings of known variables, which would be silently ignored. Other PLASMID_ variables are
 * allowed, since applications may define their own.
 *
 * @throws SettingsError that suggests the correct name
 */
export function checkServerVariables(environment: Record<string, string | undefined>): void {
  checkVariables(environment);
  // Allow PLASMID_STORE, which the other CLI commands use. It would otherwise be rejected as a typo for PLASMID_STORES.
  const known = ["PLASMID_STORE", CONFIG_VARIABLE, ...SETTINGS.map(variableOf)];
  for (const name of Object.keys(environment)) {
    if (!name.startsWith("PLASMID_") || known.includes(name)) continue;
    // Compare lengths first, because a pod can have thousands of variables.
    const similar = known.filter(each => Math.abs(each.length - name.length) <= 2 && distance(each, name) <= 2);
    if (similar.length > 0)
      throw new SettingsError(`unknown variable ${name}; did you mean ${nearestOf(similar, name)}?`);
  }
}

function nearestOf(known: readonly string[], name: string): string {
  return known.toSorted((a, b) => distance(a, name) - distance(b, name))[0]!;
}

/** Levenshtein distance, in which a swap counts as two edits. */
const distance = (a: string, b: string) => editDistance(a, b, 2);
