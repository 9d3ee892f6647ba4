/**
 * The specs that CI runs only on Bun, because they test logic that no runtime changes. The release tier runs them on
 * Node.js too. Don't list one that is about the codec, views, garbage collection, processes or src/runtime.
 */

/** Above each entry is what CI still runs on Node.js. */
const NAMES_BY_DIRECTORY: Readonly<Record<string, string>> = {
  // Values, keys, deploys, and computations and updates across processes.
  cache: "dead-entries expiry flights hot-keys model",
  // Messages, their classes and views, threads, and killed consumers.
  channel: "dead-letters delays inspect model stop",
  // A client of a cluster, in objects.spec.ts.
  "cluster/objects": "follow-anywhere",
  // Encoding, reading in place, generated code, damage, retirement, and an object above 4 GiB in spec/store.
  collections: "deleted huge large-records merging tail tools versions",
  keyv: "suite",
  // The checks of arguments.
  options: "unknown",
  // Saving and loading objects, caches and overflowed results, and killed processes.
  snapshot: "backups boots channels conflicts dead-refs growth kept space",
  // The model of all features together, and the one with killed processes.
  store: "model",
  "store/admin": "checksum",
  "store/space": "eviction eviction-amount recency",
  "store/update": "update-turns",
  // Counters, locks and limiters, also across processes and threads.
  sync: "list-locks rate-limiter-eviction rate-limiter-growth",
  // Calls, lifetimes, restarts, streams, proxies and deadlocks.
  "tasks/actors": "actor-faults actor-resources actor-start actor-state groups inference",
  // Maps, refs, snapshots of arguments, overflow, cancellation, and every way to exit.
  "tasks/client": "accepted-calls burst call-window map-iterable overflow-restarts results",
  // A client of a server.
  "tasks/link": "reconnect",
  // Workers that die, hang or block their thread, and the release of results.
  "tasks/scheduler": "backlog effect-errors generator-retries graphs large-graphs policies scheduling slots",
  "tasks/state-machine": "following",
};

export const RELEASE_ONLY: readonly string[] = Object.entries(NAMES_BY_DIRECTORY).flatMap(([directory, names]) =>
  names.split(" ").map(name => `spec/${directory}/${name}.spec.ts`),
);
