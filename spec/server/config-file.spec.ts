import { describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { collectSettings, resolveSettings } from "../../src/server/settings/resolve.ts";
import { temporaryFolder } from "../support/program.ts";

/** The encodings and line ends that programs use for text files. */
const SAVED: Record<string, (text: string) => Uint8Array> = {
  "UTF-8": text => Buffer.from(text),
  "a byte-order mark": text => Buffer.from(`\ufeff${text}`),
  CRLF: text => Buffer.from(text.replaceAll("\n", "\r\n")),
  "a byte-order mark and CRLF": text => Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`),
  "UTF-16": text => Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`, "utf16le"),
};

/** Texts with a mistake, and its position and description. */
const WRONG: readonly [text: string, message: string][] = [
  ['log = "json"\ncapacity = = 2\n', ":2:12: this is not valid TOML: invalid value"],
  ['# é\nlog = "é" json\n', ":2:11: this is not valid TOML: "],
  ['log = "json"\n\nlog = "text"\n', ":3:1: this is not valid TOML: "],
  ['capasity = "1GiB"\n', ':1:1: unknown key "capasity"; did you mean "capacity"?'],
  ['log = "json"\n  "capasity" = 1\n', ':2:3: unknown key "capasity"'],
  ["# capasity = 1\n[capasity]\nx = 1\n", ':2:2: unknown key "capasity"'],
  ["[[capasity]]\nx = 1\n", ':1:3: unknown key "capasity"'],
  ['token-file = """\ncapasity = 1\n"""\ncapasity.x = 1\n', ':4:1: unknown key "capasity"'],
];

describe.each(Object.entries(SAVED))("a configuration file with %s", (_, save) => {
  test("provides its values with their line numbers", () => {
    using folder = temporaryFolder("config");
    const file = join(folder.path, "plasmid.toml");
    writeFileSync(file, save('stores = ["é"]\n\nlog = "json"\n'));
    const given = collectSettings({}, file, {});
    expect(given.get("stores")).toEqual({ value: ["é"], from: `${file}:1` });
    expect(given.get("log")).toEqual({ value: "json", from: `${file}:3` });
  });

  test.each(WRONG)("names the line and column of a mistake: %j", (text, message) => {
    using folder = temporaryFolder("config");
    const file = join(folder.path, "plasmid.toml");
    writeFileSync(file, save(text));
    let thrown = "";
    try {
      collectSettings({}, file, {});
    } catch (error) {
      thrown = (error as Error).message;
    }
    expect(thrown).toStartWith(`${file}${message}`);
    expect(thrown).not.toContain("\n");
  });
});

test("PLASMID_CONFIG can name the configuration file, and the --config option overrides it", () => {
  using folder = temporaryFolder("config");
  const [one, two] = [join(folder.path, "one.toml"), join(folder.path, "two.toml")];
  writeFileSync(one, 'log = "json"\n');
  writeFileSync(two, "");
  expect(collectSettings({}, undefined, { PLASMID_CONFIG: one }).get("log")).toEqual({
    value: "json",
    from: `${one}:1`,
  });
  expect(collectSettings({}, two, { PLASMID_CONFIG: one }).get("log")?.from).toBe("default");
});

test("a misspelt environment variable is refused, and unrelated variables are ignored", () => {
  const collect = (name: string) => collectSettings({}, undefined, { [name]: "1" });
  expect(() => collect("PLASMID_CAPACTIY")).toThrow(
    "unknown variable PLASMID_CAPACTIY; did you mean PLASMID_CAPACITY?",
  );
  for (const name of ["PLASMID_STORE", "PLASMID_HOME", "PLASMID_PROJECT_NAME", "CAPACTIY"])
    expect(() => collect(name)).not.toThrow();
});

test("times are in seconds unless they have a unit", () => {
  const secondsOf = (time: unknown) =>
    resolveSettings(collectSettings({ stores: ["a"], "check-every": time }, undefined, {})).checkEvery;
  expect([0, 90, "90", "5m", "1h"].map(secondsOf)).toEqual([0, 90, 90, 300, 3600]);
  for (const wrong of [-1, "soon", "80%", true]) expect(() => secondsOf(wrong)).toThrow('or a time such as "5m"');
});

test("a flag's environment variable enables it only with a truthy value", () => {
  const flagOf = (text: string) =>
    resolveSettings(collectSettings({ stores: ["a"] }, undefined, { PLASMID_ALLOW_CODE: text })).allowCode;
  for (const text of ["1", "true", "YES", "on"]) expect(flagOf(text)).toBe(true);
  for (const text of ["", "0", "False", "no", "off", "false\r"]) expect(flagOf(text)).toBe(false);
  expect(() => flagOf("disabled")).toThrow('allow-code (PLASMID_ALLOW_CODE) is "disabled": expected true or false');
});
