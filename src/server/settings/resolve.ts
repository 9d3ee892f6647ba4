import { isIntegerIn } from "../../base/arguments.ts";
import { PlasmidError } from "../../base/errors.ts";
import { hideRedisPassword } from "../../base/text/hide-password.ts";
import { parseTime } from "../../base/units/duration.ts";
import { parseSize } from "../../base/units/size.ts";
import { parseDirectoryUrl } from "../../cluster/directory/url.ts";
import { NODE_TIMEOUT_MS } from "../../cluster/timeouts.ts";
import { normalizeAddress } from "./address.ts";
import { CONFIG_VARIABLE, checkServerVariables, readConfigFile, withoutServiceLinks } from "./config-file.ts";
import { type Kind, keyOf, SETTINGS, type Setting, type SettingName, type SettingValues, variableOf } from "./list.ts";
import { SettingsError } from "./settings-error.ts";

/** The types of the settings that are read as strings and then narrowed or converted by `validate`. */
type Validated = {
  log: "text" | "json";
  workers: number;
  maxProcesses: number;
  workerTasks: number;
  maxConnections: number;
  maxExpansion: number;
};

/** The settings of a server. Sizes are in bytes, shares from 0 to 1, times in seconds. `basePath` has no trailing slash. */
export type ServeSettings = Omit<SettingValues, keyof Validated> & Validated & { minWorkers: number };

/** A raw value and its source: "default", "--capacity", "PLASMID_CAPACITY", or a file and line. */
export interface Given {
  value: unknown;
  from: string;
}

export type GivenSettings = Map<SettingName, Given>;

/** Command-line values by setting name. */
export type CommandLine = Partial<Record<SettingName, unknown>>;

/** Merges the command line, environment and configuration file, in that order of precedence. @throws SettingsError */
export function collectSettings(
  options: CommandLine,
  configFile: string | undefined,
  variables: Record<string, string | undefined>,
): GivenSettings {
  const environment = withoutServiceLinks(variables);
  checkServerVariables(environment);
  const path = configFile ?? environment[CONFIG_VARIABLE];
  const file = path ? readConfigFile(path) : new Map<string, never>();
  const given: GivenSettings = new Map();
  for (const setting of SETTINGS) {
    const variable = variableOf(setting);
    const inFile = file.get(setting.name);
    if (options[setting.name] !== undefined)
      given.set(setting.name, { value: options[setting.name], from: optionOf(setting) });
    else if (environment[variable])
      given.set(setting.name, { value: parseVariable(setting, environment[variable]), from: variable });
    else if (inFile !== undefined) given.set(setting.name, { value: inFile.value, from: inFile.location });
    else given.set(setting.name, { value: setting.defaultValue, from: "default" });
  }
  return given;
}

function optionOf({ name }: Setting): string {
  return name === "stores" ? "the command line" : `--${name}`;
}

function parseVariable({ kind }: Setting, text: string): unknown {
  if (kind === "list")
    return text
      .split(",")
      .map(item => item.trim())
      .filter(item => item !== "");
  if (kind !== "flag") return text;
  // Don't guess at unrecognized text, which could turn on `insecure` or `allow-code`. It is rejected later.
  if (/^\s*(1|true|yes|y|on)\s*$/i.test(text)) return true;
  return /^\s*(0|false|no|n|off)\s*$/i.test(text) ? false : text;
}

/** Validates and converts the settings. @throws SettingsError that names the source of an invalid value */
export function resolveSettings(given: GivenSettings): ServeSettings {
  const settings: Record<string, unknown> = {};
  for (const setting of SETTINGS) {
    const { name, kind } = setting;
    const { value, from } = given.get(name)!;
    if (value === undefined) continue;
    settings[keyOf(setting)] = convert(kind, value, `${name} (${from})`);
  }
  return validate(settings as unknown as ServeSettings, given);
}

function convert(kind: Kind, value: unknown, where: string): unknown {
  if (kind === "flag") {
    if (typeof value === "boolean") return value;
    throw new SettingsError(`${where} is ${formatValue(value)}: expected true or false`);
  }
  if (kind === "list") {
    if (Array.isArray(value) && value.every(item => typeof item === "string" && item !== "")) return value;
    if (typeof value === "string" && value !== "") return [value];
    throw new SettingsError(`${where} is ${formatValue(value)}: expected a list of strings`);
  }
  if (kind === "text") {
    if (typeof value === "string" && value !== "") return value;
    if (typeof value === "number") return String(value);
    throw new SettingsError(`${where} is ${formatValue(value)}: expected a string`);
  }
  if (kind === "size") {
    try {
      return parseSize(value as string);
    } catch (error) {
      if (error instanceof PlasmidError) throw new SettingsError(`${where}: ${error.message}`);
      throw error;
    }
  }
  if (kind === "seconds") {
    const ms = parseTime(String(value));
    if (ms !== undefined) return ms / 1000;
    throw new SettingsError(`${where} is ${formatValue(value)}: expected a number of seconds, or a time such as "5m"`);
  }
  const match = /^(\d+(?:\.\d+)?)\s*(%?)$/.exec(String(value).trim());
  const share = match === null ? Number.NaN : Number(match[1]) / (match[2] === "%" ? 100 : 1);
  if (share > 0 && share <= 1) return share;
  throw new SettingsError(`${where} is ${formatValue(value)}: expected a percentage, such as "80%"`);
}

const MAX_WAIT_S = 86_400;

function validate(settings: ServeSettings, given: GivenSettings): ServeSettings {
  const from = (name: SettingName) => `${name} (${given.get(name)!.from})`;
  const fail = (what: string): never => {
    throw new SettingsError(what);
  };
  if (settings.stores.length === 0) fail("no store is named: plasmid serve NAME");
  if (settings.log !== "text" && settings.log !== "json")
    fail(`${from("log")} is "${settings.log}": expected text or json`);
  if (settings.spillTo >= settings.spillFrom) fail(`${from("spill-to")} must be smaller than ${from("spill-from")}`);
  if (Boolean(settings.tlsCert) !== Boolean(settings.tlsKey)) fail("tls-cert and tls-key must be set together");
  settings.maxConnections = Number(settings.maxConnections);
  if (!isIntegerIn(settings.maxConnections, 1)) fail(`${from("max-connections")} must be a positive integer`);
  settings.maxExpansion = Number(settings.maxExpansion);
  if (!isIntegerIn(settings.maxExpansion, 1)) fail(`${from("max-expansion")} must be a positive integer`);
  const [, min, max] = /^(\d+)-(\d+)$/.exec(String(settings.workers)) ?? [];
  settings.workers = Number(max ?? settings.workers);
  settings.minWorkers = Number(min ?? settings.workers);
  if (!isIntegerIn(settings.workers, settings.minWorkers, 1000) || settings.workers < 0)
    fail(`${from("workers")} must be an integer from 0 to 1000, or a range of those such as 0-8`);
  settings.maxProcesses = Number(settings.maxProcesses);
  if (settings.maxProcesses !== 0 && !isIntegerIn(settings.maxProcesses, settings.workers))
    fail(`${from("max-processes")} must be 0, or an integer of at least ${settings.workers}, the number of workers`);
  settings.workerTasks = Number(settings.workerTasks);
  if (!isIntegerIn(settings.workerTasks, 0)) fail(`${from("worker-tasks")} must be a non-negative integer`);
  for (const resource of settings.resources)
    if (!/^[^=]+=\d+(\.\d+)?$/.test(resource))
      fail(`${from("resources")} has "${resource}": expected NAME=AMOUNT, such as gpu=2`);
  if (settings.restartGrace > MAX_WAIT_S) fail(`${from("restart-grace")} must be at most a day`);
  if (settings.scaleUpWait > MAX_WAIT_S) fail(`${from("scale-up-wait")} must be at most a day`);
  if (settings.shutdownTimeout > MAX_WAIT_S) fail(`${from("shutdown-timeout")} must be at most a day`);
  if (settings.snapshotEvery > MAX_WAIT_S) fail(`${from("snapshot-every")} must be at most a day`);
  if (settings.snapshot === undefined && given.get("snapshot-every")!.from !== "default")
    fail(`${from("snapshot-every")} needs snapshot, the directory for the files`);
  if (settings.listen !== undefined && settings.tokenFile === undefined)
    fail(`${from("listen")} needs a token-file, because every user of this machine can connect by TCP`);
  settings.listen &&= normalizeAddress(settings.listen);
  settings.advertise &&= normalizeAddress(settings.advertise);
  if (settings.listen && settings.advertise && !URL.canParse(`http://${settings.advertise}`))
    fail(
      `${from("advertise")} is "${settings.advertise}": expected HOST:PORT, such as 10.0.0.1:7420 or [fd00::1]:7420`,
    );
  if (!/^(\/[\w~-][\w.~-]*)*\/?$/.test(settings.basePath))
    fail(
      `${from("base-path")} is "${settings.basePath}": expected a path such as /plasmid, of letters, digits and -._~`,
    );
  settings.basePath = settings.basePath.replace(/\/$/, "");
  const { min: minMs, max: maxMs } = NODE_TIMEOUT_MS;
  if (settings.nodeTimeout !== undefined && !isIntegerIn(Math.ceil(settings.nodeTimeout * 1000), minMs, maxMs))
    fail(`${from("node-timeout")} must be from ${minMs / 1000} to ${maxMs / 1000} seconds`);
  if (settings.cluster !== undefined) checkCluster(settings, from);
  return settings;
}

/** Parses the values of `--resources`. */
export function amountsOf(resources: readonly string[]): Record<string, number> {
  const pairs = resources.map(resource => resource.split("="));
  return Object.fromEntries(pairs.map(([name, amount]) => [name, Number(amount)]));
}

function checkCluster(
  { cluster, clusterCert, clusterKey, listen, stores }: ServeSettings,
  from: (name: SettingName) => string,
): void {
  try {
    parseDirectoryUrl(cluster!);
  } catch (error) {
    throw new SettingsError(`${from("cluster")}: ${(error as Error).message}`);
  }
  if (Boolean(clusterCert) !== Boolean(clusterKey))
    throw new SettingsError("cluster-cert and cluster-key must be set together");
  if (listen === undefined) throw new SettingsError(`${from("cluster")} needs --listen, for the other nodes`);
  if (new Set(stores).size !== 1)
    throw new SettingsError(`${from("cluster")}: a node has exactly one store, and ${stores.length} are named`);
}

/**
 * Formats the settings as TOML, with each value's source as a comment. The cluster directory's password is hidden;
 * tokens and keys are in separate files.
 */
export function printSettings(given: GivenSettings): string {
  const lines = SETTINGS.map(({ name }) => {
    const { value, from } = given.get(name)!;
    return value === undefined
      ? `# ${name} is not set`
      : `${name} = ${JSON.stringify(withoutPassword(value))}  # ${from}`;
  });
  return `${lines.join("\n")}\n`;
}

/** The settings by name, for JSON output. Unset values are null. */
export function shownSettings(given: GivenSettings): Record<string, Given> {
  return Object.fromEntries(
    [...given].map(([name, { value, from }]) => [name, { value: withoutPassword(value) ?? null, from }]),
  );
}

function withoutPassword(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutPassword);
  return typeof value === "string" ? hideRedisPassword(value) : value;
}

/** Formats an invalid value for an error message. TOML tables are not shown, because they may contain a password. */
function formatValue(value: unknown): string {
  const isTable = (item: unknown) => typeof item === "object" && !(item instanceof Date);
  return [value].flat().some(isTable) ? "a table" : JSON.stringify(withoutPassword(value));
}

/** Copies the reloadable settings from `next` to `current`. Returns the names of the other settings that changed. */
export function applyReloadable(current: ServeSettings, next: ServeSettings): SettingName[] {
  const valueIn = (settings: ServeSettings, setting: Setting) => settings[keyOf(setting) as keyof ServeSettings];
  const different = SETTINGS.filter(setting => !Bun.deepEquals(valueIn(current, setting), valueIn(next, setting)));
  const reloadable = different.filter(({ reloads }) => reloads);
  Object.assign(current, Object.fromEntries(reloadable.map(setting => [keyOf(setting), valueIn(next, setting)])));
  return different.filter(({ reloads }) => !reloads).map(({ name }) => name);
}
