/**
 * The specs of `verify`: the main behaviour of every feature. Together they may take about 250 seconds of CPU time, so
 * that the command stays under five minutes on two slow cores. Each must also pass for an ordinary user with 64 MB of
 * shared memory, and use no optional program but Redis and numpy: CI installs the others only afterwards.
 */
import { join } from "node:path";

const NAMES_BY_DIRECTORY: Readonly<Record<string, string>> = {
  ".": "child-code duration fingerprint hide-password loads start-up",
  arrow: "retire tables",
  base: "advice backoff budget format identity race time-slice wait-group",
  cache: "cache compute expiry failures flights hot-keys keys update",
  capture: "cache compiled rewrite",
  channel: "channel dead-letters delays handover model model-deaths start-order stop threads",
  cli: "stores transfer",
  cluster: "local-server name-waits objects tasks",
  "cluster/directory": "connection names url",
  "cluster/objects": "chunk-sums chunks download exported-objects receiver reference-updates",
  "code-cache": "chunks directory",
  codec: `accessors alone buffers classes code copy-bytes dictionaries encoder engine-classes error-values errors forged format graphs
    hidden isomorphic losses messagepack msgpack-suite names ordinary-values out-of-band ranges ray reentrant round-trip
    structured-clone types vectors whole-view-message windows`,
  "codec/automatic": "modules values",
  collections: "merging model queries store",
  compat: "compat names",
  formats: "change-collection collections json-records pieces",
  gc: "policy",
  keyv: "keyv",
  native: "closed-store elf layout library",
  node: "mixed",
  object: "cached-views ref",
  options: "limits",
  paused: "stopped",
  "perf/cli": "first-run",
  python: "imports values",
  rpc: "messages",
  runtime: `await-flow builtin-size clock empty-context gc-pacing hash hot-reload jit-roots module-loader native-class
    object-size response-socket stack-frames variants`,
  server: "base-path binary collections config-file evict holders json message-format objects tokens",
  snapshot: "snapshot",
  store: `advice arguments blobs checksum closed-structures code convert cut death drafts errors eviction follow
    format-versions gc-readers hand-over holders identity large-messages leases live-data model model-deaths name name-pins
    names processes promise put-get released-views resize restore retire shared-memory size spill start-order store-names
    subscribe update update-processes update-turns views wait weak-pins`,
  "store/combined": "model",
  sync: "counter lock model rate-limiter semaphore",
  tasks: "actor-state actors assignment cancel child deaths holding map plan pool refs sharing start",
  tensor: "npy tensor",
  unstorage: "unstorage",
};

export const MAIN_SPECS: readonly string[] = Object.entries(NAMES_BY_DIRECTORY).flatMap(([directory, names]) =>
  names.split(/\s+/).map(name => join("spec", directory, `${name}.spec.ts`)),
);

/** Those that `verify` also runs on Node.js. */
export const MAIN_NODE_SPECS: readonly string[] = ["codec/round-trip", "store/leases", "tasks/refs"].map(
  name => `spec/${name}.spec.ts`,
);

/** The specs whose stores take more than 20 MiB at a time. */
const LARGE_MIB: Readonly<Record<string, number>> = {
  "spec/cluster/objects.spec.ts": 56,
  "spec/cluster/tasks.spec.ts": 56,
  "spec/compat/compat.spec.ts": 40,
  "spec/store/combined/model.spec.ts": 56,
  "spec/store/put-get.spec.ts": 40,
};

/** The shared memory that the runner sets aside for one of these specs, in MiB. */
export const sharedMiBOf = (spec: string): number => LARGE_MIB[spec] ?? 20;
