import type { Command } from "commander";
import { NodeUnavailableError, PlasmidError } from "../../base/errors.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import type { HostReport } from "../../server/tasks/host-report.ts";
import { LocalServer, type NodeInfo } from "../../store/cluster-client/local-server.ts";
import { type CommonOptions, command, type Description, DIRECTORY_OPTION, JSON_OPTION, UsageError } from "./command.ts";
import { report } from "./output.ts";
import { printableTable } from "./text.ts";

/** Longer than an actor's grace period, its dispose method and its stop hooks together. */
const STOP_WAIT_MS = 20_000;

const MAX_PARALLEL_STOPS = 32;

export interface ClusterOptions extends CommonOptions {
  socket?: string;
}

/** Creates a command that queries the local server about its cluster. */
export function clusterCommand(name: string, description: Description): Command {
  return withServerOptions(command(name, description));
}

function withServerOptions(command: Command): Command {
  return command
    .option("--socket <PATH>", "Unix socket of the server (default: serve.sock in the store directory)")
    .option(...DIRECTORY_OPTION)
    .option(...JSON_OPTION);
}

export function serverOf({ socket, directory }: ClusterOptions): LocalServer {
  return new LocalServer(undefined, { socket, directory });
}

/** Formats a table of nodes. An asterisk marks the local one. */
export function formatNodes(nodes: readonly NodeInfo[]): string {
  const notes = nodes.map(({ executable, missingCode = [] }) => [
    ...(executable === undefined ? [] : [`build ${executable.slice(-12)}`]),
    ...missingCode.map(({ module, reason }) => `${reason}: ${module}`),
  ]);
  const hasNotes = notes.flat().length > 0;
  const hasWorkers = nodes.some(({ workers }) => workers !== undefined);
  const usage = (of: NodeInfo["workers"]) => (of === undefined ? "–" : `${of.used ?? "?"} of ${of.total}`);
  const list = (all: NodeInfo["resources"] = {}) => Object.keys(all).map(name => `${name} ${usage(all[name])}`);
  const rows = nodes.map(({ id, name, address, used, capacity, state, isSelf, workers, resources }, i) => [
    `${isSelf ? "*" : " "} ${name}`,
    id,
    address,
    `${formatBytes(used)} of ${formatBytes(capacity)}`,
    state,
    ...(hasWorkers ? [usage(workers), list(resources).join(", ") || "–"] : []),
    ...(hasNotes ? [notes[i]!.join("; ")] : []),
  ]);
  const more = [...(hasWorkers ? ["WORKERS", "RESOURCES"] : []), ...(hasNotes ? ["CODE"] : [])];
  return printableTable(["  NAME", "NODE", "ADDRESS", "USED", "STATE", ...more], rows);
}

export interface TaskOptions extends ClusterOptions {
  store?: string;
}

/** Creates a command that queries the local server about its tasks. */
export function taskCommand(name: string, description: Description): Command {
  const about = "the store (default: PLASMID_STORE, or the first one)";
  return withServerOptions(command(name, description).option("--store <NAME>", about));
}

async function storePathOf(server: LocalServer, options: TaskOptions): Promise<string> {
  const { stores } = await server.request<{ stores: { name: string }[] }>("GET", "/v1/stores").catch(explain);
  return `/v1/stores/${encodeURIComponent(options.store ?? process.env.PLASMID_STORE ?? stores[0]!.name)}`;
}

/** Asks the server for its tasks and actors. @throws NodeUnavailableError, or an error from the server */
export async function reportOf(options: TaskOptions, limit?: number): Promise<HostReport> {
  const server = serverOf(options);
  const query = limit === undefined ? "" : `?limit=${limit}`;
  return await server.request<HostReport>("GET", `${await storePathOf(server, options)}/tasks${query}`);
}

/**
 * Cancels tasks or stops actors, and passes each answer to `show`. A key that fails is reported, sets the exit code,
 * and does not affect the others.
 */
export async function stopEach<T>(
  kind: "tasks" | "actors",
  keys: readonly string[],
  options: TaskOptions,
  show: (answer: T) => void,
): Promise<void> {
  // These cannot be a segment of a URL.
  const unusable = keys.find(key => /^\.{0,2}$/.test(key));
  if (unusable !== undefined) throw new UsageError(`instead of "${unusable}", pass the ID that plasmid ${kind} shows`);
  const server = serverOf(options);
  const path = `${await storePathOf(server, options)}/${kind}`;
  const stop = async (key: string) => {
    try {
      show(await server.request<T>("DELETE", `${path}/${encodeURIComponent(key)}`, { waitMs: STOP_WAIT_MS }));
    } catch (error) {
      if (!(error instanceof PlasmidError)) throw error;
      report(error);
      process.exitCode = 1;
    }
  };
  // In parallel, so that the next task in the list does not start when a running one has been cancelled.
  const queue = new Set(keys).values();
  const work = async () => {
    for (const key of queue) await stop(key);
  };
  await Promise.all(Array.from({ length: MAX_PARALLEL_STOPS }, work));
}

// Adds a hint to a "server unavailable" error, for users who expect to see a pool that runs inside their application.
function explain(error: unknown): never {
  if (!(error instanceof NodeUnavailableError)) throw error;
  const advice =
    "This command shows only the pool of `plasmid serve --workers N`. For a pool from Pool.open, use pool.progress().";
  throw new NodeUnavailableError(error.message, { cause: error.cause }, advice);
}
