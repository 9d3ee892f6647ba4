import { readFileSync } from "node:fs";
import { parse, TomlError } from "smol-toml";
import { decodeText } from "../../base/text-file.ts";
import { SETTINGS, variableOf } from "./list.ts";
import { SettingsError } from "./settings-error.ts";

/** Names the configuration file, as `--config` does. */
export const CONFIG_VARIABLE = "PLASMID_CONFIG";

/** A value of the configuration file, and its place. */
export interface FromFile {
  value: unknown;
  /** The file and the line: `plasmid.toml:3`. */
  place: string;
  /** The column, from 1 on; undefined if the place is only the file. */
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
    // The message continues with the lines around the error.
    const reason = error.message.split("\n")[0]!.replace(/^Invalid TOML document: /, "");
    throw new SettingsError(`${file}:${error.line}:${error.column}: this is not valid TOML: ${reason}`);
  }
  const found = new Map<string, FromFile>();
  for (const [key, value] of Object.entries(table)) {
    // Finding a place parses the file again, so stop at the first unknown key.
    found.set(key, { value, ...placeOf(file, text, key) });
    checkKey(key, found.get(key)!);
  }
  return found;
}

/** @throws SettingsError that names the nearest known key */
function checkKey(key: string, { place, column }: FromFile): void {
  const known = SETTINGS.map(({ name }) => name as string);
  if (known.includes(key)) return;
  const nearest = nearestOf(known, key);
  const hint =
    distance(nearest, key) <= Math.max(2, key.length / 2)
      ? `did you mean "${nearest}"?`
      : `there are ${known.join(", ")}`;
  const where = column === undefined ? place : `${place}:${column}`;
  throw new SettingsError(`${where}: unknown key ${JSON.stringify(key)}; ${hint}`);
}

/** The first place of a top-level key, however it is written. The parser finds it: with another value before, the key is a duplicate there. */
function placeOf(file: string, text: string, key: string): Pick<FromFile, "place" | "column"> {
  try {
    parse(`${JSON.stringify(key)} = 0\n${text}`);
  } catch (error) {
    if (error instanceof TomlError && error.line > 1) {
      return { place: `${file}:${error.line - 1}`, column: error.column };
    }
  }
  return { place: file };
}

/**
 * Refuses a variable with a slip in its name, which would have no effect. Programs may have others that begin with PLASMID_.
 *
 * @throws SettingsError that names the right one
 */
export function checkVariables(environment: Record<string, string | undefined>): void {
  // The first is for commands, and looks like the one for `stores`.
  const known = ["PLASMID_STORE", CONFIG_VARIABLE, ...SETTINGS.map(variableOf)];
  for (const name of Object.keys(environment)) {
    if (!name.startsWith("PLASMID_") || known.includes(name)) continue;
    const nearest = nearestOf(known, name);
    if (distance(nearest, name) <= 2) throw new SettingsError(`unknown variable ${name}; did you mean ${nearest}?`);
  }
}

function nearestOf(known: readonly string[], name: string): string {
  return known.toSorted((a, b) => distance(a, name) - distance(b, name))[0]!;
}

/** The number of letters to insert, remove or replace. */
function distance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      next.push(Math.min(row[j]! + 1, next[j - 1]! + 1, row[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1)));
    }
    row = next;
  }
  return row[b.length]!;
}
