import { DEFAULT_MAX_EXPANSION } from "../memory/memory-limit.ts";
/** A `size` is a byte count or a string like "8GiB"; a `share` is a fraction of the capacity, like "80%". */
export type Kind = "text" | "list" | "size" | "share" | "seconds" | "flag";

export interface Setting {
  /** Key in the configuration file. The option is `--name`, and the variable is `PLASMID_NAME` with underscores. */
  readonly name: string;
  readonly kind: Kind;
  /** Placeholder shown in the help, such as SIZE in `--capacity SIZE`. */
  readonly value?: string;
  readonly about: string;
  readonly defaultValue?: string | boolean | readonly string[];
  /** Whether a reload applies changes without a restart. */
  readonly reloads?: true;
}

const DEFINITIONS = {
  stores: { kind: "list", about: "the stores to serve; positional arguments on the command line", defaultValue: [] },
  capacity: {
    kind: "size",
    value: "SIZE",
    about:
      "size of a store, unless another process chose one, such as 8GiB (default: 1GiB or half of the memory, whichever is less)",
  },
  directory: { kind: "text", value: "DIR", about: "store directory (default: a per-user directory in /dev/shm)" },
  spill: {
    kind: "list",
    value: "DIR",
    about: "directory on disk for objects that do not fit in memory; can be repeated",
    defaultValue: [],
  },
  snapshot: {
    kind: "text",
    value: "DIR",
    about: "directory with a snapshot of each store, which is loaded once at start, and saved regularly and at stop",
  },
  "snapshot-every": {
    kind: "seconds",
    value: "SECONDS",
    about: "interval between snapshots; 0: only at stop",
    defaultValue: "300",
  },
  "trust-snapshot": {
    kind: "flag",
    about: "load a snapshot even if other users could change it, as on a volume that a group shares",
    defaultValue: false,
  },
  checksum: {
    kind: "flag",
    about: "checksum each object in memory, in all clients, to detect corruption",
    defaultValue: false,
  },
  overflow: {
    kind: "flag",
    about: "write the arguments and results of calls to temporary files if a store stays full (default)",
    defaultValue: true,
  },
  socket: { kind: "text", value: "PATH", about: "Unix socket (default: serve.sock in the store directory)" },
  listen: {
    kind: "text",
    value: "HOST:PORT",
    about: "also listen on TCP, which needs --token-file; [::] is all IPv4 and IPv6 addresses",
  },
  "token-file": {
    kind: "text",
    value: "FILE",
    about: "file with a token per line: `read TOKEN` or `write TOKEN`; for a cluster, also `node SECRET`",
  },
  "tls-cert": { kind: "text", value: "FILE", about: "TLS certificate for TCP, in PEM format" },
  "tls-key": { kind: "text", value: "FILE", about: "private key of the TLS certificate, in PEM format" },
  insecure: { kind: "flag", about: "allow listening on a non-loopback address without TLS", defaultValue: false },
  "allow-host": {
    kind: "list",
    value: "HOST",
    about: "additional host name that clients may use to reach the server; can be repeated",
    defaultValue: [],
    reloads: true,
  },
  "base-path": {
    kind: "text",
    value: "PATH",
    about: "path prefix under which a reverse proxy publishes the server, such as /plasmid",
    defaultValue: "/",
  },
  cluster: {
    kind: "text",
    value: "URL",
    about: "join a cluster whose directory is this Redis or Valkey server, such as redis://10.0.0.9/0",
  },
  "cluster-name": {
    kind: "text",
    value: "NAME",
    about: "name of the cluster, if several share a directory",
    defaultValue: "main",
  },
  "cluster-ca": {
    kind: "text",
    value: "FILE",
    about: "CA certificates to trust for other nodes and the directory, besides the system's, in PEM format",
  },
  "cluster-cert": { kind: "text", value: "FILE", about: "client certificate for the directory, in PEM format" },
  "cluster-key": { kind: "text", value: "FILE", about: "private key of that client certificate, in PEM format" },
  "node-name": { kind: "text", value: "NAME", about: "display name of this node (default: the host name)" },
  "node-timeout": {
    kind: "seconds",
    value: "SECONDS",
    about: "how long this node may be silent before the others count it as dead (default: 10)",
  },
  advertise: {
    kind: "text",
    value: "HOST:PORT",
    about: "address at which other nodes reach this one (default: the address of --listen)",
  },
  "restart-grace": {
    kind: "seconds",
    value: "SECONDS",
    about: "how long the cluster waits for this node's objects after its server is stopped; 0: leave permanently",
    defaultValue: "60",
  },
  workers: {
    kind: "text",
    value: "COUNT",
    about: "number of worker processes per store for running clients' tasks; MIN-MAX, such as 0-8, follows the load",
    defaultValue: "0",
  },
  modules: {
    kind: "list",
    value: "DIR",
    about: "directory whose modules may define tasks and actors, or one bundled or compiled program; can be repeated",
    defaultValue: [],
  },
  resources: {
    kind: "list",
    value: "NAME=AMOUNT",
    about: "a named resource that tasks share, such as gpu=2; can be repeated",
    defaultValue: [],
  },
  "scale-up-wait": {
    kind: "seconds",
    value: "SECONDS",
    about: "in a cluster, how long a task that no node can run waits for an autoscaler to start one",
    defaultValue: "0",
  },
  "max-processes": {
    kind: "text",
    value: "COUNT",
    about: "limit on worker processes per store, including the extra ones for tasks that wait; 0: 128 beyond --workers",
    defaultValue: "0",
  },
  "worker-tasks": {
    kind: "text",
    value: "COUNT",
    about: "replace a worker after this many tasks; 0: never",
    defaultValue: "0",
  },
  "worker-memory": {
    kind: "size",
    value: "SIZE",
    about: "replace a worker that uses more private memory than this after a task (default: never)",
  },
  "lineage-memory": {
    kind: "size",
    value: "SIZE",
    about: "in a cluster, memory for the calls of idempotent tasks, to recompute their results if those are lost",
    defaultValue: "64MiB",
  },
  "allow-code": { kind: "flag", about: "also run functions that clients send by value", defaultValue: false },
  log: { kind: "text", value: "FORMAT", about: "text or json", defaultValue: "text" },
  "spill-from": {
    kind: "share",
    value: "PERCENT",
    about: "spill to disk when the store is this full",
    defaultValue: "80%",
    reloads: true,
  },
  "spill-to": {
    kind: "share",
    value: "PERCENT",
    about: "stop spilling when usage falls to this level",
    defaultValue: "70%",
    reloads: true,
  },
  "check-every": {
    kind: "seconds",
    value: "SECONDS",
    about: "interval between consistency checks, which block the store; 0: never",
    defaultValue: "0",
  },
  "max-body": {
    kind: "size",
    value: "SIZE",
    about: "largest body that must be decoded; octet streams, .npy files and Arrow streams with a length have no limit",
    defaultValue: "64MiB",
    reloads: true,
  },
  "allow-classes": {
    kind: "flag",
    about: "accept encoded uploads that name exported classes, which readers then use and a pool may import",
    defaultValue: false,
  },
  "max-expansion": {
    kind: "text",
    value: "FACTOR",
    about: "memory that decoding a body may take, as a multiple of its decompressed size",
    defaultValue: String(DEFAULT_MAX_EXPANSION),
    reloads: true,
  },
  "max-connections": {
    kind: "text",
    value: "COUNT",
    about: "maximum number of concurrent connections",
    defaultValue: "20000",
  },
  "idle-timeout": {
    kind: "seconds",
    value: "SECONDS",
    about: "close connections that have been idle this long",
    defaultValue: "60",
  },
  "shutdown-timeout": {
    kind: "seconds",
    value: "SECONDS",
    about: "how long a stopping server waits for running tasks and requests",
    defaultValue: "10",
    reloads: true,
  },
  "stall-timeout": {
    kind: "seconds",
    value: "SECONDS",
    about: "disconnect clients whose request or response makes almost no progress for this long",
    defaultValue: "30",
  },
} as const satisfies Record<string, Omit<Setting, "name">>;

export type SettingName = keyof typeof DEFINITIONS;

type Values = { text: string; list: string[]; size: number; share: number; seconds: number; flag: boolean };
type CamelCase<Name> = Name extends `${infer Head}-${infer Tail}` ? `${Head}${Capitalize<CamelCase<Tail>>}` : Name;
type ValueOf<Definition extends { kind: Kind }> =
  Values[Definition["kind"]] | ("defaultValue" extends keyof Definition ? never : undefined);

/** The parsed value of each setting. A setting with no default is undefined unless it was given. */
export type SettingValues = { [Name in SettingName as CamelCase<Name>]: ValueOf<(typeof DEFINITIONS)[Name]> };

/** The settings of `plasmid serve`, in the order of the help. */
export const SETTINGS = Object.entries(DEFINITIONS).map(([name, definition]): Setting & { name: SettingName } => ({
  name: name as SettingName,
  ...definition,
}));

/** Returns the name of the setting in `ServeSettings`. */
export function keyOf({ name }: Setting): string {
  return name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
}

export function variableOf({ name }: Setting): string {
  return `PLASMID_${name.toUpperCase().replaceAll("-", "_")}`;
}
