import { race } from "../../base/race.ts";
import type { ServerContext } from "../context.ts";
import type { Activity } from "../housekeeping-messages.ts";
import { HttpError } from "../http/http-error.ts";
import { ACTIVITY_TIMEOUT_MS } from "../timeouts.ts";

export type Series = readonly [labels: Record<string, string>, value: number];
type Metric = readonly [name: string, help: string, series: Series[]];

/** Returns the metrics of channels and caches, or none if the housekeeping thread is stopped or stuck. */
export async function activityMetrics({ housekeeping, stores }: ServerContext): Promise<Metric[]> {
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
