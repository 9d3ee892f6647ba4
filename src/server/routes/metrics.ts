import type { Registry } from "@prometheus-io/client";
import { race } from "../../base/async/race.ts";
import type { LineageStats } from "../../cluster/lineage/lineage.ts";
import type { NodeService } from "../../cluster/node-service.ts";
import { inspectorOf } from "../../store/access.ts";
import type { StoreStats } from "../../store/admin/stats.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import type { ServerContext, ServerRoute } from "../context.ts";
import type { Activity } from "../housekeeping/housekeeping-messages.ts";
import { HttpError } from "../http/http-error.ts";
import { VERSION_INFO } from "../process/version.ts";
import type { ServedStores } from "../stores/served-stores.ts";
import { demandOf, type ResourceDemand } from "../tasks/demand.ts";
import { type CallReport, hostReportOf } from "../tasks/host-report.ts";
import { ACTIVITY_TIMEOUT_MS } from "../timeouts.ts";

type Series = readonly [labels: Record<string, string | number>, value: number];
type Metric = readonly [name: string, help: string, value: number | readonly Series[]];

const STORE_METRICS: readonly [stat: keyof StoreStats, name: string, help: string][] = [
  ["capacity", "capacity_bytes", "Size of the heap"],
  ["committed", "committed_bytes", "Heap bytes reserved in the backing file"],
  ["used", "used_bytes", "Heap bytes used by objects"],
  ["largest", "largest_free_bytes", "Largest object that fits without eviction"],
  ["objects", "objects", "Objects, including freed ones that are still held"],
  ["evictable", "evictable_objects", "Unreferenced objects that can be evicted"],
  ["clients", "clients", "Processes that have the store open"],
  ["spilled", "spilled_objects", "Objects that are only on disk"],
  ["spilledBytes", "spilled_bytes", "Bytes of the objects that are only on disk"],
  ["diskBytes", "disk_bytes", "Bytes of all spill files"],
  ["sealedTotal", "sealed_objects_total", "Objects that were put or sealed"],
  ["evictedTotal", "evicted_objects_total", "Objects that were evicted"],
  ["freedTotal", "freed_objects_total", "Objects that were freed"],
  ["spilledTotal", "spilled_objects_total", "Objects that were written to disk"],
  ["restoredTotal", "restored_objects_total", "Objects that were read back from disk"],
  ["reapedTotal", "reaped_clients_total", "Processes that died without closing the store"],
  ["recoveredTotal", "rebuilds_total", "Rebuilds after a process died while holding the lock"],
  ["quarantinedTotal", "quarantined_objects_total", "Objects that failed checksum verification"],
];

/** Loaded on first use, because it would account for a seventh of the server's startup time. */
const promClient = () => require("@prometheus-io/client") as typeof import("@prometheus-io/client");

/** Registers one value, or series with the same labels. A name ending in `_total` is a counter, any other a gauge. */
function register(registry: Registry, name: string, help: string, value: number | readonly Series[]): void {
  const series: readonly Series[] = typeof value === "number" ? [[{}, value]] : value;
  if (series.length === 0) return;
  const { Counter, Gauge } = promClient();
  const options = { name, help, labelNames: Object.keys(series[0]![0]), registers: [registry] };
  const metric = name.endsWith("_total") ? new Counter(options) : new Gauge(options);
  for (const [labels, amount] of series) metric.inc(labels, amount);
}

function addForcedCollections(registry: Registry, stores: ServedStores): void {
  const labelNames = ["store", "pid", "pid_namespace", "generation"];
  const counter = (name: string, help: string) =>
    new (promClient().Counter)({ name: `plasmid_${name}`, help, labelNames, registers: [registry] });
  const counts = counter("forced_collections_total", "Garbage collections that Plasmid forced in a process");
  const times = counter("forced_collection_seconds_total", "Duration of those garbage collections");
  for (const [store, processes] of stores.inspect(store => inspectorOf(store).forcedCollections())) {
    for (const row of processes) {
      const add = (generation: string, count: number, ms: number) => {
        const labels = { store, pid: row.pid, ...(row.elsewhere && { pid_namespace: row.pidNamespace }), generation };
        counts.inc(labels, count);
        times.inc(labels, ms / 1000);
      };
      add("full", row.forcedCollections, row.forcedCollectionMs);
      add("young", row.forcedYoungCollections, row.forcedYoungCollectionMs);
    }
  }
}

function addCluster(registry: Registry, node: NodeService, lineage: LineageStats | undefined): void {
  const add = (name: string, help: string, value: number) => register(registry, `plasmid_cluster_${name}`, help, value);
  const { waiting, running, fetched, failed } = node.fetcher.stats;
  const { sentBytes, receivedBytes } = node.traffic.total;
  add("nodes", "Live nodes, including this one", node.nodes().length);
  add(
    "directory_available",
    "1 if the cluster directory is reachable, otherwise 0",
    Number(node.directory.isAvailable),
  );
  add("needed_objects", "Local objects referenced by other nodes", node.exported.needed);
  add("waiting_fetches", "Fetches from other nodes that are queued", waiting);
  add("running_fetches", "Fetches from other nodes that are in progress", running);
  add("fetched_objects_total", "Objects fetched from other nodes", fetched);
  add("failed_fetches_total", "Objects that could not be fetched", failed);
  add("received_bytes_total", "Object bytes received from other nodes", receivedBytes);
  add("sent_bytes_total", "Object bytes sent to other nodes", sentBytes);
  if (lineage === undefined) return;
  add("lineage_tasks", "Tasks whose results can be recomputed", lineage.tasks);
  add("lineage_bytes", "Memory used for lineage", lineage.bytes);
  add("recomputed_tasks_total", "Tasks that ran again to replace lost results", lineage.recomputed);
  add("unrecoverable_results_total", "Lost results that could not be recomputed", lineage.refused);
}

function taskMetrics(hosts: ReadonlyMap<string, TaskHost>): Metric[] {
  const reports = [...hosts].map(([store, host]) => ({
    store,
    ...hostReportOf(host, 0),
    ...demandOf(host.scheduler),
  }));
  const of = (read: (report: (typeof reports)[number]) => number) =>
    reports.map((report): Series => [{ store: report.store }, read(report)]);
  const byResource = (field: keyof ResourceDemand, labels = {}) =>
    reports.flatMap(({ store, resources }) =>
      Object.entries(resources).map(([resource, demand]): Series => [{ store, resource, ...labels }, demand[field]]),
    );
  const demand = (["queued", "running"] as const).flatMap(state => byResource(state, { state }));
  const oldest = "How long the oldest queued task has been ready to start; 0 if there is none";
  const byTask = (read: (row: CallReport) => number | null, labels = {}) =>
    reports.flatMap(({ store, calls }) =>
      calls.flatMap((row): Series[] => {
        const value = read(row);
        return value === null ? [] : [[{ store, task: row.task, ...labels }, value]];
      }),
    );
  const unfinished = (["waiting", "running"] as const).flatMap(state => byTask(row => row[state], { state }));
  const outcomes = ["succeeded", "failed", "cancelled"] as const;
  const finished = outcomes.flatMap(outcome => byTask(row => row[outcome], { outcome }));
  const median = byTask(({ medianMs }) => medianMs && medianMs / 1000);
  return [
    ["calls", "Unfinished calls of a task or method", unfinished],
    ["calls_finished_total", "Finished calls of a task or method", finished],
    ["calls_median_duration_seconds", "Median duration of the latest successful calls of a task or method", median],
    ["waiting_tasks", "Calls not yet assigned to a worker or started by an actor", of(report => report.waiting)],
    ["running_tasks", "Calls assigned to a worker or started by an actor", of(report => report.running)],
    ["finished_tasks_total", "Finished calls, including failed and cancelled ones", of(report => report.done)],
    ["failed_tasks_total", "Calls that failed or timed out", of(report => report.failed)],
    ["cancelled_tasks_total", "Calls that were cancelled", of(report => report.cancelled)],
    ["actors", "Live actors", of(report => report.actors.length)],
    ["actor_deaths_total", "Processes of actors that died or failed to start", of(report => report.deathCount)],
    ["oldest_queued_task_age_seconds", oldest, of(report => report.oldestQueuedMs / 1000)],
    ["resource_demand", "Amount of a resource that queued or running tasks need", demand],
    ["resource_capacity", "Amount of a resource that the server has", byResource("capacity")],
  ];
}

/** Returns the metrics of channels and caches, or none if the housekeeping thread is stopped or stuck. */
async function activityMetrics({ housekeeping, stores }: ServerContext): Promise<Metric[]> {
  const ended = new AbortController();
  try {
    const listing = housekeeping.list({ activity: stores.names, memory: undefined }, ended.signal, ended.signal);
    const json = await race(listing, { timeoutMs: ACTIVITY_TIMEOUT_MS });
    if (json === undefined) return [];
    const { channels, caches } = JSON.parse(new TextDecoder().decode(json)) as Activity;
    return [...channelMetrics(channels), ...cacheMetrics(caches)];
  } catch (error) {
    if (error instanceof HttpError) return [];
    throw error;
  } finally {
    ended.abort();
  }
}

function channelMetrics(channels: Activity["channels"]): Metric[] {
  const of = (read: (info: Activity["channels"][0]) => number, labels = {}) =>
    channels.map((info): Series => [{ store: info.store, channel: info.name, ...labels }, read(info)]);
  const byState = (["ready", "delayed", "running"] as const).flatMap(state => of(info => info[state], { state }));
  return [
    ["channel_messages", "Messages in a channel", byState],
    ["channel_capacity_messages", "Messages that a channel can hold", of(info => info.capacity)],
    ["channel_dead_letters", "Messages in a channel that failed in another one", of(info => info.deadLetters)],
    [
      "channel_oldest_message_age_seconds",
      "Age of the message at the front; 0 if there is none",
      of(info => (info.oldestMs ?? 0) / 1000),
    ],
    ["channel_receivers", "Loops that receive from a channel", of(info => info.receivers)],
    [
      "channel_dropped_messages_total",
      "Messages that overflowed, or failed without a dead-letter channel",
      of(info => info.dropped),
    ],
  ];
}

function cacheMetrics(caches: Activity["caches"]): Metric[] {
  const of = (read: (stats: Activity["caches"][0]) => number) =>
    caches.map((stats): Series => [{ cache: stats.name }, read(stats)]);
  return [
    ["cache_hits_total", "Calls that found a fresh value, in all processes", of(({ total }) => total.hits)],
    ["cache_misses_total", "Calls that found no value, in all processes", of(({ total }) => total.misses)],
    ["cache_stale_total", "Calls that got a stale value", of(({ total }) => total.stale)],
    ["cache_runs_total", "Calls of a compute function", of(({ total }) => total.runs)],
    ["cache_waits_total", "Calls that waited for another process or thread to compute", of(({ total }) => total.waits)],
    ["cache_errors_total", "Computations that threw or timed out", of(({ total }) => total.errors)],
    ["cache_evicted_values_total", "Values evicted to make room", of(stats => stats.evicted)],
    ["cache_used_bytes", "Bytes used by a cache", of(stats => stats.bytes)],
    ["cache_capacity_bytes", "Capacity of a cache", of(stats => stats.capacity)],
  ];
}

/** Renders all metrics in the Prometheus text format. They are read on demand, so puts and gets pay nothing. */
export async function metricsText(context: ServerContext): Promise<string> {
  const { stores, startedMs, node, tasks } = context;
  const registry = new (promClient().Registry)();
  const all = [...stores.stats()];
  const seriesOf = (stat: keyof StoreStats) => all.map(([store, stats]): Series => [{ store }, stats[stat]]);
  for (const [stat, name, help] of STORE_METRICS) register(registry, `plasmid_${name}`, help, seriesOf(stat));
  addForcedCollections(registry, stores);
  if (node !== undefined) addCluster(registry, node, tasks.lineage?.stats);
  for (const [name, help, series] of [...taskMetrics(tasks.hosts), ...(await activityMetrics(context))])
    register(registry, `plasmid_${name}`, help, series);
  // By Prometheus convention, a version is a label of a gauge that is always 1.
  const { version, layout, messageFormat } = VERSION_INFO;
  const build: Series = [{ version, layout, message_format: messageFormat }, 1];
  register(registry, "plasmid_build_info", "Version, store layout and message format of the server", [build]);
  const add = (name: string, help: string, value: number) => register(registry, `process_${name}`, help, value);
  const { user, system } = process.cpuUsage();
  add("start_time_seconds", "Start time of the server, in seconds since the Unix epoch", startedMs / 1000);
  add("resident_memory_bytes", "Resident memory of the server", process.memoryUsage.rss());
  add("cpu_seconds_total", "CPU time used by the server", (user + system) / 1e6);
  return registry.metrics();
}

export const METRICS_ROUTE: ServerRoute = {
  method: "GET",
  path: "/metrics",
  about: "Returns metrics for the served stores and their channels, and for all caches.",
  access: "read",
  gives: ["text/plain"],
  answers: { 200: "metrics in the Prometheus text format" },
  async handle({ context, response }) {
    const body = Buffer.from(await metricsText(context));
    response.writeHead(200, {
      "content-type": "text/plain; version=0.0.4; charset=utf-8",
      "content-length": body.length,
    });
    response.end(body);
  },
};
