import { describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { SETTINGS } from "../../../src/server/settings/list.ts";
import { collectSettings, resolveSettings } from "../../../src/server/settings/resolve.ts";
import { serviceVariables } from "../../deploy/kubernetes.ts";
import { temporaryFolder } from "../../support/program.ts";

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

test("the variables of Kubernetes Services and Docker links are ignored, whatever their names", () => {
  // A service's variables come closest to a setting if the two begin alike.
  const stems = SETTINGS.flatMap(({ name }) => [name, name.split("-")[0]!, `${name.split("-")[0]}s`]);
  const defaults = collectSettings({}, undefined, {});
  for (const service of new Set(["plasmid", ...["store", "redis", ...stems].map(stem => `plasmid-${stem}`)])) {
    const prefix = service.toUpperCase().replaceAll("-", "_");
    const docker = { [`${prefix}_NAME`]: `/web/${service}`, [`${prefix}_ENV_A`]: "1" };
    for (const variables of [
      serviceVariables(service, "10.96.0.7", 7700),
      serviceVariables(service, "fd00::7", 1, "udp"),
      { ...docker, [`${prefix}_PORT`]: "sctp://172.17.0.2:80" },
    ])
      expect(collectSettings({}, undefined, variables)).toEqual(defaults);
  }
});

test("settings still apply, and unknown variables are reported, when Kubernetes Service variables are set", () => {
  const collect = (variables: object) =>
    collectSettings({}, undefined, { ...serviceVariables("plasmid-cluster", "10.96.0.7", 80), ...variables });
  expect(collect({ PLASMID_CLUSTER_NAME: "blue" }).get("cluster-name")!.value).toBe("blue");
  expect(collect({ PLASMID_NODE_NAME: "/rack/one" }).get("node-name")!.value).toBe("/rack/one");
  expect(() => collect({ PLASMID_CLUSTER_PORT: "6379" })).toThrow("unknown variable PLASMID_CLUSTER_PORT");
  expect(() => collect({ PLASMID_LISTN: "tcp://10.0.0.1:80" })).toThrow("did you mean PLASMID_LISTEN?");
});

test("an address may have brackets or not, whether it is IPv4 or IPv6", () => {
  const resolve = (address: string) => {
    const options = { stores: ["a"], "token-file": "tokens", listen: address, advertise: address };
    const { listen, advertise } = resolveSettings(collectSettings(options, undefined, {}));
    expect(listen).toBe(advertise);
    return advertise;
  };
  for (const address of ["fd00::1:7420", "[fd00::1]:7420", "FD00:0:0:0:0:0:0:1:7420"])
    expect(resolve(address)).toBe("[fd00::1]:7420");
  for (const address of ["10.0.0.1:7420", "[10.0.0.1]:7420"]) expect(resolve(address)).toBe("10.0.0.1:7420");
  for (const address of ["node:80", "node", "[::1]"]) expect(resolve(address)).toBe(address);
  for (const address of ["fd00::1", "[fd00::1]:70000", "a:b:7420", "[::1:7420"])
    expect(() => resolve(address)).toThrow(`advertise (--advertise) is "${address}": expected HOST:PORT`);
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
