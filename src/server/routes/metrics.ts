import { Counter, Gauge, Registry } from "prom-client";
import type { NodeService } from "../../cluster/node-service.ts";
import type { StoreStats } from "../../store/admin/stats.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import type { ServerContext, ServerRoute } from "../context.ts";

type Metric = readonly [stat: keyof StoreStats, name: string, help: string];

const GAUGES: readonly Metric[] = [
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
];

const COUNTERS: readonly Metric[] = [
  ["sealedTotal", "sealed_objects_total", "Objects that were put or sealed"],
  ["evictedTotal", "evicted_objects_total", "Objects that were evicted"],
  ["freedTotal", "freed_objects_total", "Objects that were freed"],
  ["spilledTotal", "spilled_objects_total", "Objects that were written to disk"],
  ["restoredTotal", "restored_objects_total", "Objects that were read back from disk"],
  ["reapedTotal", "reaped_clients_total", "Processes that died without closing the store"],
  ["recoveredTotal", "rebuilds_total", "Rebuilds after a process died while holding the lock"],
  ["quarantinedTotal", "quarantined_objects_total", "Objects that failed checksum verification"],
];

function addCluster(registry: Registry, node: NodeService): void {
  const registers = [registry];
  const gauge = (name: string, help: string, value: number) =>
    new Gauge({ name: `plasmid_cluster_${name}`, help, registers }).set(value);
  const counter = (name: string, help: string, value: number) =>
    new Counter({ name: `plasmid_cluster_${name}_total`, help, registers }).inc(value);
  const { waiting, running, fetched, failed } = node.fetches;
  const { sentBytes, receivedBytes } = node.traffic;
  gauge("nodes", "Live nodes, including this one", node.nodes().length);
  gauge(
    "directory_available",
    "1 if the cluster directory is reachable, otherwise 0",
    Number(node.isDirectoryAvailable),
  );
  gauge("needed_objects", "Local objects referenced by other nodes", node.neededObjects);
  gauge("waiting_fetches", "Fetches from other nodes that are queued", waiting);
  gauge("running_fetches", "Fetches from other nodes that are in progress", running);
  counter("fetched_objects", "Objects fetched from other nodes", fetched);
  counter("failed_fetches", "Objects that could not be fetched", failed);
  counter("received_bytes", "Object bytes received from other nodes", receivedBytes);
  counter("sent_bytes", "Object bytes sent to other nodes", sentBytes);
}

function addTasks(registry: Registry, hosts: ReadonlyMap<string, TaskHost>): void {
  const options = (name: string, help: string) => ({
    name: `plasmid_${name}`,
    help,
    labelNames: ["store"],
    registers: [registry],
  });
  const waiting = new Gauge(options("waiting_tasks", "Tasks not yet assigned to a worker"));
  const running = new Gauge(options("running_tasks", "Tasks assigned to a worker"));
  const done = new Counter(options("finished_tasks_total", "Finished tasks, including failed ones"));
  const failed = new Counter(options("failed_tasks_total", "Tasks that failed or were cancelled"));
  const actors = new Gauge(options("actors", "Live actors"));
  for (const [store, { report }] of hosts) {
    waiting.set({ store }, report.waiting);
    running.set({ store }, report.running);
    done.inc({ store }, report.done);
    failed.inc({ store }, report.failed);
    actors.set({ store }, report.actors.length);
  }
}

/** Renders all metrics in the Prometheus text format. They are read on demand, so puts and gets pay nothing. */
export function metricsText({ stores, startedMs, node, tasks }: ServerContext): Promise<string> {
  const registry = new Registry();
  const all = [...stores.stats()].map(([store, stats]) => ({ store, stats }));
  for (const [stat, name, help] of GAUGES) {
    const gauge = new Gauge({ name: `plasmid_${name}`, help, labelNames: ["store"], registers: [registry] });
    for (const { store, stats } of all) gauge.set({ store }, stats[stat]);
  }
  for (const [stat, name, help] of COUNTERS) {
    const counter = new Counter({ name: `plasmid_${name}`, help, labelNames: ["store"], registers: [registry] });
    for (const { store, stats } of all) counter.inc({ store }, stats[stat]);
  }
  if (node !== undefined) addCluster(registry, node);
  if (tasks.hosts.size > 0) addTasks(registry, tasks.hosts);
  const processGauge = (name: string, help: string, value: number) =>
    new Gauge({ name, help, registers: [registry] }).set(value);
  processGauge(
    "process_start_time_seconds",
    "Start time of the server, in seconds since the Unix epoch",
    startedMs / 1000,
  );
  processGauge("process_resident_memory_bytes", "Resident memory of the server", process.memoryUsage.rss());
  const { user, system } = process.cpuUsage();
  new Counter({ name: "process_cpu_seconds_total", help: "CPU time used by the server", registers: [registry] }).inc(
    (user + system) / 1e6,
  );
  return registry.metrics();
}

export const METRICS_ROUTE: ServerRoute = {
  method: "GET",
  path: "/metrics",
  about: "Returns metrics for all stores.",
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
