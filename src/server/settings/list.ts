/** The kinds of values. A `size` is a number of bytes or text like "8GiB"; a `share` is a part of the capacity, such as "80%". */
export type Kind = "text" | "list" | "size" | "share" | "seconds" | "flag";

export interface Setting {
  /** The name in the configuration file. The option is `--name`, and the variable `PLASMID_NAME` with underscores. */
  readonly name: string;
  readonly kind: Kind;
  /** The value in the help: `--capacity SIZE`. */
  readonly value?: string;
  readonly about: string;
  readonly usual?: string | boolean | readonly string[];
  /** Whether a running server can take another value. */
  readonly reloads?: true;
}

const LISTED = [
  { name: "stores", kind: "list", about: "the stores to serve; on the command line without an option", usual: [] },
  {
    name: "capacity",
    kind: "size",
    value: "SIZE",
    about: "size of a new store, such as 8GiB (default: at most 1GiB, and half of the memory)",
  },
  {
    name: "directory",
    kind: "text",
    value: "DIR",
    about: "folder of the stores (default: the user's folder in /dev/shm)",
  },
  {
    name: "spill",
    kind: "list",
    value: "DIR",
    about: "folder on disk for objects that do not fit into memory; can be repeated",
    usual: [],
  },
  {
    name: "checksum",
    kind: "flag",
    about: "compute a checksum of each object in memory, in all programs, to find changed bytes",
    usual: false,
  },
  {
    name: "socket",
    kind: "text",
    value: "PATH",
    about: "Unix socket (default: serve.sock in the folder of the stores)",
  },
  { name: "listen", kind: "text", value: "HOST:PORT", about: "also listen on TCP, which needs --token-file" },
  {
    name: "token-file",
    kind: "text",
    value: "FILE",
    about: "file with a token per line: `read TOKEN` or `write TOKEN`; for a cluster, also `node SECRET`",
  },
  { name: "tls-cert", kind: "text", value: "FILE", about: "certificate for TCP, in PEM" },
  { name: "tls-key", kind: "text", value: "FILE", about: "its private key, in PEM" },
  { name: "insecure", kind: "flag", about: "allow TCP beyond this machine without TLS", usual: false },
  {
    name: "allow-host",
    kind: "list",
    value: "HOST",
    about: "another name under which clients reach the server; can be repeated",
    usual: [],
    reloads: true,
  },
  {
    name: "cluster",
    kind: "text",
    value: "URL",
    about: "join a cluster whose directory is this Redis or Valkey server, such as redis://10.0.0.9/0",
  },
  {
    name: "cluster-name",
    kind: "text",
    value: "NAME",
    about: "the cluster, if several share a directory",
    usual: "main",
  },
  { name: "cluster-ca", kind: "text", value: "FILE", about: "the authority of the other nodes' certificates, in PEM" },
  { name: "node-name", kind: "text", value: "NAME", about: "this node's name for people (default: the host's name)" },
  {
    name: "advertise",
    kind: "text",
    value: "HOST:PORT",
    about: "where other nodes reach this one (default: the address of --listen)",
  },
  {
    name: "workers",
    kind: "text",
    value: "COUNT",
    about: "run the tasks of programs in so many processes for each store",
    usual: "0",
  },
  {
    name: "modules",
    kind: "list",
    value: "DIR",
    about: "folder whose modules may define tasks and actors; can be repeated",
    usual: [],
  },
  {
    name: "resources",
    kind: "list",
    value: "NAME=AMOUNT",
    about: "a named resource that tasks share, such as gpu=2; can be repeated",
    usual: [],
  },
  {
    name: "worker-tasks",
    kind: "text",
    value: "COUNT",
    about: "replace a worker after so many tasks; 0: never",
    usual: "0",
  },
  {
    name: "worker-memory",
    kind: "size",
    value: "SIZE",
    about: "replace a worker that takes more memory after a task (default: never)",
  },
  { name: "allow-code", kind: "flag", about: "also run functions that programs send by value", usual: false },
  { name: "log", kind: "text", value: "FORMAT", about: "text or json", usual: "text" },
  {
    name: "spill-from",
    kind: "share",
    value: "PERCENT",
    about: "spill to disk when the store is this full",
    usual: "80%",
    reloads: true,
  },
  { name: "spill-to", kind: "share", value: "PERCENT", about: "and stop at this share", usual: "70%", reloads: true },
  {
    name: "check-every",
    kind: "seconds",
    value: "SECONDS",
    about: "check the stores periodically, which blocks them; 0: never",
    usual: "0",
  },
  {
    name: "max-body",
    kind: "size",
    value: "SIZE",
    about: "largest body that must be decoded; octet streams, .npy files and Arrow streams with a length have no limit",
    usual: "64MiB",
    reloads: true,
  },
  { name: "max-connections", kind: "text", value: "COUNT", about: "connections at once", usual: "20000" },
  {
    name: "idle-timeout",
    kind: "seconds",
    value: "SECONDS",
    about: "close connections so long after their last request",
    usual: "60",
  },
  {
    name: "stall-timeout",
    kind: "seconds",
    value: "SECONDS",
    about: "cut off clients whose request or response makes almost no progress for so long",
    usual: "30",
  },
] as const satisfies readonly Setting[];

export type SettingName = (typeof LISTED)[number]["name"];

/** The settings of `plasmid serve`, in the order of the help. */
export const SETTINGS: readonly (Setting & { readonly name: SettingName })[] = LISTED;

/** Returns the name of the setting in `ServeSettings`. */
export function keyOf({ name }: Setting): string {
  return name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
}

export function variableOf({ name }: Setting): string {
  return `PLASMID_${name.toUpperCase().replaceAll("-", "_")}`;
}
