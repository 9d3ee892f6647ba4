/**
 * The specs of `verify`: the main behaviour of every feature. Together they may take about 250 seconds of CPU time, so
 * that the command stays under five minutes on two slow cores. Each must also pass for an ordinary user with 64 MB of
 * shared memory, and use no optional program but Redis and numpy: CI installs the others only afterwards.
 */
import { join } from "node:path";

const NAMES_BY_DIRECTORY: Readonly<Record<string, string>> = {
  ".": "child-code duration fingerprint hide-password loads start-up",
  arrow: "retire tables",
  base: "advice backoff format identity race time-slice wait-group weighted-semaphore",
  cache: "cache compute expiry failures flights hot-keys keys update",
  capture: "cache compiled rewrite",
  channel: "channel dead-letters delays handover model model-deaths start-order stop threads",
  cli: "stores transfer",
  "cluster/directory": "connection names url",
  "cluster/node": "local-server",
  "cluster/objects": "chunk-sums chunks download exported-objects name-waits objects receiver reference-updates",
  "cluster/tasks": "tasks",
  "code-cache": "chunks directory",
  codec: "alone encoder isomorphic reentrant round-trip vectors",
  "codec/automatic": "modules values",
  "codec/buffers": "buffers copy-bytes out-of-band ranges whole-view-message",
  "codec/classes": "accessors classes engine-classes hidden losses names ray",
  "codec/functions": "code",
  "codec/graph": "graphs",
  "codec/shapes": "dictionaries",
  "codec/types": "error-values errors ordinary-values structured-clone types",
  "codec/wire": "forged format messagepack msgpack-suite windows",
  collections: "merging model queries store",
  compat: "compat names",
  formats: "change-collection collections json-records pieces",
  gc: "policy",
  keyv: "keyv",
  native: "closed-store layout library",
  node: "mixed",
  object: "ref",
  options: "limits",
  paused: "stopped",
  "perf/cli": "first-run",
  python: "imports values",
  rpc: "messages",
  runtime: `await-flow builtin-size clock empty-context gc-pacing hash hot-reload jit-roots module-loader
    native-class object-size response-socket stack-frames variants`,
  "server/http": "base-path message-format tokens",
  "server/process": "binary",
  "server/routes": "collections evict holders json objects",
  "server/settings": "config-file",
  snapshot: "snapshot",
  store: "advice arguments code death errors model model-deaths processes put-get",
  "store/admin": "checksum cut holders resize",
  "store/combined": "model",
  "store/follow": "follow live-data retire subscribe",
  "store/open": "identity size start-order store-names",
  "store/read": "independence leases released-views restore views",
  "store/refs": "hand-over name name-pins lifetimes names weak-pins",
  "store/shared": "closed-structures format-versions",
  "store/space": "eviction gc-readers spill",
  "store/update": "update update-processes update-turns write-order",
  "store/wait": "wait",
  "store/write": "blobs drafts large-messages promise",
  sync: "counter lock model rate-limiter semaphore",
  tasks: "pool",
  "tasks/actors": "actor-state actors",
  "tasks/client": "cancel map refs",
  "tasks/process": "child deaths start",
  "tasks/scheduler": "plan slots",
  "tasks/state-machine": "graphs holding sharing",
  "tasks/worker": "assignment",
  tensor: "npy tensor",
  unstorage: "unstorage",
};

export const MAIN_SPECS: readonly string[] = Object.entries(NAMES_BY_DIRECTORY).flatMap(([directory, names]) =>
  names.split(/\s+/).map(name => join("spec", directory, `${name}.spec.ts`)),
);

/** Those that `verify` also runs on Node.js. */
export const MAIN_NODE_SPECS: readonly string[] = ["codec/round-trip", "store/read/leases", "tasks/client/refs"].map(
  name => `spec/${name}.spec.ts`,
);

/** The specs whose stores take more than 20 MiB at a time. */
const LARGE_MIB: Readonly<Record<string, number>> = {
  "spec/cluster/objects/objects.spec.ts": 56,
  "spec/cluster/tasks/tasks.spec.ts": 56,
  "spec/compat/compat.spec.ts": 40,
  "spec/store/combined/model.spec.ts": 56,
  "spec/store/put-get.spec.ts": 40,
};

/** The shared memory that the runner sets aside for one of these specs, in MiB. */
export const sharedMiBOf = (spec: string): number => LARGE_MIB[spec] ?? 20;
