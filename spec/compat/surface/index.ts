/** The public surface of a checkout, as lists of facts. A fact about a member starts with the fact about its owner. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { findPython } from "../../../scripts/tools/python.ts";
import type { ServerContext } from "../../../src/server/context.ts";
import { exportsOf } from "./exports.ts";

/** The surface of the last release. */
const RECORDED = join(import.meta.dir, "released.json");

/** A switch for debugging the codec, one that a host sets for its own workers, and one for the specs. */
const INTERNAL_VARIABLES = ["PLASMID_CODEC_DEBUG", "PLASMID_TASK_WORKER", "PLASMID_TEST_TIMEOUTS"];

export const python: string | undefined = findPython("numpy");

export const SECTIONS = {
  exports: exportsOf,
  declarations: async (checkout: string) => (await import("./declarations.ts")).declarationsOf(checkout),
  errorCodes: (checkout: string) => scanSources(checkout, /"(ERR_PLASMID_\w+)"/g),
  commands: commandsOf,
  routes: routesOf,
  metrics: metricsOf,
  settings: settingsOf,
  environment: (checkout: string) => scanSources(checkout, /(?:\benv(?:ironment)?\.|= "|\{ )(PLASMID_\w+)/g),
  python: pythonOf,
} satisfies Record<string, (checkout: string) => Promise<string[]> | string[]>;

export type Section = keyof typeof SECTIONS;
type Surface = Record<Section, string[]>;

export function recordedSurface(): Surface {
  return JSON.parse(readFileSync(RECORDED, "utf8")) as Surface;
}

export async function recordSurface(checkout: string): Promise<void> {
  const surface = {} as Surface;
  for (const section of Object.keys(SECTIONS) as Section[]) {
    surface[section] = [...new Set(await SECTIONS[section](checkout))].sort();
  }
  // Classes also have internal members, which the declarations omit.
  surface.exports = surface.exports.filter(fact => !fact.includes(" ") || surface.declarations.includes(fact));
  surface.environment = surface.environment.filter(name => !INTERNAL_VARIABLES.includes(name));
  await Bun.write(RECORDED, `${JSON.stringify(surface, null, 1)}\n`);
}

function load<Module>(checkout: string, path: string): Promise<Module> {
  return import(join(checkout, "src", path));
}

/** For names that no table lists. Comments do not count. */
function scanSources(checkout: string, pattern: RegExp): string[] {
  return [...new Bun.Glob("src/**/*.ts").scanSync(checkout)].flatMap(path => {
    const code = readFileSync(join(checkout, path), "utf8").replace(/^\s*(\/\/|\/?\*).*$/gm, "");
    return [...code.matchAll(pattern)].map(([, name]) => name!);
  });
}

async function commandsOf(checkout: string): Promise<string[]> {
  const { program } = await load<typeof import("../../../src/cli/program.ts")>(checkout, "cli/program.ts");
  const plasmid = await program();
  return [plasmid, ...plasmid.commands].flatMap(command => {
    const flags = command
      .createHelp()
      .visibleOptions(command)
      .flatMap(({ short, long, required, argChoices = [] }) =>
        [short, long].flatMap(flag =>
          flag === undefined
            ? []
            : [required ? `${flag} VALUE` : flag, ...argChoices.map(choice => `${flag} ${choice}`)],
        ),
      );
    const operands = command.registeredArguments.map(
      ({ variadic }, index) => `argument ${index}${variadic ? "..." : ""}`,
    );
    return [command.name(), ...[...flags, ...operands].map(fact => `${command.name()} ${fact}`)];
  });
}

async function routesOf(checkout: string): Promise<string[]> {
  const { ROUTES } = await load<typeof import("../../../src/server/server.ts")>(checkout, "server/server.ts");
  return ROUTES.flatMap(({ method, path, access, query = [], accepts = [], gives = ["application/json"], answers }) =>
    [
      "",
      `access ${access ?? "public"}`,
      ...query.map(({ name }) => `?${name}`),
      ...accepts.map(type => `accepts ${type}`),
      ...gives.map(type => `returns ${type}`),
      ...Object.keys(answers).map(status => `status ${status}`),
    ].map(fact => `${method} ${path} ${fact}`.trim()),
  );
}

/** Uses an idle context that has every feature, because a real server has the cluster's metrics only with Redis. */
async function metricsOf(checkout: string): Promise<string[]> {
  const { metricsText } = await load<typeof import("../../../src/server/routes/metrics.ts")>(
    checkout,
    "server/routes/metrics.ts",
  );
  const zeros = (fields: object = {}) => new Proxy(fields, { get: (known, key) => Reflect.get(known, key) ?? 0 });
  const activity = {
    channels: [
      {
        store: "main",
        name: "jobs",
        capacity: 0,
        ready: 0,
        delayed: 0,
        running: 0,
        dropped: 0,
        receivers: 0,
        deadLetters: 0,
      },
    ],
    caches: [
      {
        name: "pages",
        total: { hits: 0, misses: 0, stale: 0, runs: 0, waits: 0, errors: 0 },
        evicted: 0,
        bytes: 0,
        capacity: 0,
      },
    ],
  };
  const state = zeros({ config: zeros({ resources: {} }), workers: new Map(), jobs: new Map(), actorJobs: [] });
  const scheduler = { state, history: { journal: zeros() } };
  const calls = [zeros({ name: "add", done: 1, durations: [1].values() })];
  const host = { countByName: () => calls, actors: [], actorRegistry: { groups: [] }, scheduler };
  const context = {
    housekeeping: { list: async () => Buffer.from(JSON.stringify(activity)) },
    startedMs: 0,
    stores: { stats: () => [["main", zeros()]], inspect: () => new Map() },
    tasks: { hosts: new Map([["main", host]]) },
    node: zeros({
      fetcher: { stats: zeros() },
      traffic: { total: zeros() },
      directory: zeros(),
      exported: zeros(),
      nodes: () => [],
    }),
  };
  const text = await metricsText(context as unknown as ServerContext);
  // The values of these labels change with every release.
  const stable = text.replace(/^plasmid_build_info\{.*/m, line => line.replaceAll(/="[^"]*"/g, ""));
  const types = [...stable.matchAll(/^# TYPE (\w+) (.*)/gm)].flatMap(([, name, type]) => [name!, `${name} ${type}`]);
  return [...types, ...stable.match(/^\w+\{.*\}/gm)!];
}

async function settingsOf(checkout: string): Promise<string[]> {
  const list = await load<typeof import("../../../src/server/settings/list.ts")>(checkout, "server/settings/list.ts");
  return list.SETTINGS.flatMap(setting => [
    setting.name,
    `${setting.name}: ${setting.kind}`,
    `${setting.name} from ${list.variableOf(setting)}`,
    ...(setting.reloads ? [`${setting.name} reloads`] : []),
  ]);
}

function pythonOf(checkout: string): string[] {
  const env = { ...process.env, PYTHONPATH: join(checkout, "python") };
  const { success, stdout, stderr } = Bun.spawnSync([python!, "-B", join(import.meta.dir, "python.py")], { env });
  if (!success) throw new Error(stderr.toString());
  return stdout.toString().trim().split("\n");
}
