/** Selects the results that the documentation shows. */
import { speedUp } from "../run/speed-up.ts";
import type { RecordedRow } from "./recording.ts";

/** Identifies one row of a run. */
export interface Selection {
  label: string;
  bench: string;
  /** A prefix of the row's name. */
  what: string;
  /** A prefix of the baseline's name; empty if the benchmark picks the best of several. Omit it to show no baseline. */
  peer?: string;
  /** Replaces the benchmark's own name for the baseline. */
  peerLabel?: string;
  /** Whether the memory was in use before, or this process touches it for the first time. */
  pages?: "warm" | "fresh";
  /** Whether the README's table shows it too. */
  isInReadme?: boolean;
  /** Shows a rate as a time, or the reverse, so that all rows of one kind of operation have the same unit. */
  inverse?: Inverse;
}

/** The shown value is `product` divided by the measured one. */
export interface Inverse {
  unit: string;
  product: number;
}

/** From calls per second. */
const PER_CALL: Inverse = { unit: "µs", product: 1e6 };
/** From GB/s. */
const PER_256_MIB: Inverse = { unit: "ms", product: 2 ** 28 / 1e6 };
/** From the milliseconds that 2 GiB take in frames of 64 KiB. */
const FRAME_RATE: Inverse = { unit: "/s", product: 2 ** 15 * 1000 };

const IPC = "Bun's IPC";
const MAPPED = "a mapped file";
const WORKER = "Bun's Worker";
const ON_NODE = "On Node.js";

const ONE_TASK: Selection = {
  label: "One empty task at a time, with `pool.run`",
  bench: "tasks-calls",
  what: "null task by pool.run, one",
};

/** A job of the README's chart, with two peers: what people use today, and the best alternative. */
interface Headline extends Omit<Selection, "peer" | "peerLabel"> {
  peers: readonly [today: [prefix: string, label: string], best: [prefix: string, label: string]];
}

const IPC_AND_FILE: Headline["peers"] = [
  [IPC, "IPC"],
  [MAPPED, "A mapped file"],
];
const REDIS_AND_LMDB: Headline["peers"] = [
  ["Redis", "Redis"],
  ["lmdb", "lmdb"],
];

const HEADLINES: readonly Headline[] = [
  { label: "Send 64 MiB to another process", bench: "peers", what: "64 MiB", peers: IPC_AND_FILE },
  {
    label: "Read one of 50,000 cached records",
    bench: "everyday:read",
    what: "cache.get of one of 50,000 records, Bun",
    peers: REDIS_AND_LMDB,
  },
  {
    ...ONE_TASK,
    label: "Run an empty task",
    inverse: PER_CALL,
    peers: [
      [WORKER, "A Worker's postMessage"],
      ["piscina", "piscina"],
    ],
  },
  { label: "Send 1 KiB to another process", bench: "peers", what: "1 KiB", peers: IPC_AND_FILE },
  {
    label: "Change one of 500,000 records",
    bench: "everyday:update",
    what: "update one of 500,000 records, Bun",
    peers: REDIS_AND_LMDB,
  },
];

/** Selects the rows of new stores and new processes. */
function firstUse(runtime: "Bun" | "Node.js"): Selection[] {
  const row = (label: string, variant: string, what: string, more: Partial<Selection> = {}): Selection => ({
    label,
    bench: `mapped-file:${variant}`,
    what: `${what}, ${runtime}`,
    peer: "",
    pages: "fresh",
    ...more,
  });
  const { pages: _, ...pageTables } = row("That reader's page tables", "read", "a reader's page tables");
  const isInReadme = runtime === "Bun";
  const reads = "get and 100,000 random reads";
  return [
    row("Get 256 MiB in huge pages, read 100,000 values", "read", reads, { isInReadme }),
    row("The same without huge pages", "read", `without huge pages, ${reads}`, { isInReadme }),
    row("Read 5 million more in huge pages", "read", "5 million more random reads", { pages: "warm" }),
    pageTables,
    row("Get and sum 256 MiB", "read", "get and sum 256 MiB"),
    row("Put 256 MiB", "read", "the first put of 256 MiB"),
    row("256 puts of 1 MiB", "write", "256 puts of 1 MiB"),
    row("Allocate, fill and seal 256 MiB", "write", "allocate, fill and seal 256 MiB"),
    row("Frames of 64 KiB through a channel", "stream", "2 GiB in frames of 64 KiB", { inverse: FRAME_RATE }),
  ];
}

function send(size: string, peer: string): Selection {
  return { label: `Send ${size} to another process`, bench: "peers", what: size, peer, pages: "warm" };
}

/** Selects the rows of streams of frames. */
function frames(runtime: "Bun" | "Node.js"): Selection[] {
  const ways = { get: "`get`", "lease.use": "`lease.use`", channel: "a channel", "pool.run": "`pool.run`" };
  const handOffs = [1, 6].flatMap(mib =>
    Object.entries(ways).map(([way, label]) => ({
      label: way === "get" ? `Frames of ${mib} MiB to another process, with ${label}` : `The same with ${label}`,
      bench: `hand-off:${mib}MiB`,
      what: `${way}, ${mib} MiB, ${runtime}`,
      peer: "a ring",
      isInReadme: runtime === "Bun" && mib === 6 && way === "get",
    })),
  );
  const large = { bench: "hand-off:6MiB-large-heap", what: `get, 6 MiB, large heap, ${runtime}` };
  const loop = { bench: "put-loop", what: `put of 8 MiB with using, ${runtime}` };
  const passed = { bench: "pass-refs", what: `pool.run(f, store.put(frame)), 1 MiB, ${runtime}` };
  return [
    ...handOffs,
    { ...large, label: "Frames of 6 MiB with `get`, and 500,000 records in each heap", peer: "a ring" },
    { ...large, label: "Their 99th percentile per round", what: `${large.what}: 99th`, peer: "a ring" },
    { ...large, label: "Memory that they touch", what: `${large.what}: memory` },
    { ...large, label: "Their full garbage collections", what: `${large.what}: full` },
    { ...loop, label: "A loop of `using ref = store.put(frame)`, 8 MiB each", peer: "put and free" },
    { ...loop, label: "Memory that it touches", what: `${loop.what}: memory` },
    { ...passed, label: "A loop of `pool.run(f, store.put(frame))`, 1 MiB each", peer: "pool.run" },
    { ...passed, label: "Memory that it touches", what: `${passed.what}: memory` },
  ];
}

/** Selects the rows of the benchmarks that run on both runtimes. Their names end with the runtime. */
function everyday(runtime: "Bun" | "Node.js"): Selection[] {
  const row = (label: string, bench: string, what: string, peer: string) => ({
    label,
    bench,
    what: `${what}, ${runtime}`,
    peer,
  });
  const change = row("Change one of 500,000 records", "everyday:update", "update one of 500,000 records", "lmdb");
  const hit = row("Cache hit, one of 50,000 records", "everyday:read", "cache.get of one of 50,000 records", "lmdb");
  const withRedis = (selection: Selection) => (runtime === "Bun" ? [{ ...selection, peer: "Redis" }] : []);
  return [
    change,
    ...withRedis(change),
    hit,
    ...withRedis(hit),
    row("Cache hit, a page of 50 records", "everyday:read", "cache.get of a page of 50 records", "lmdb"),
    row("Encode a page of 50 records", "everyday:read", "encode a page of 50 records", "msgpackr, records"),
    row("Load a cache of 500,000 records", "restart", "load a cache of 500,000 records", "Redis"),
    row("Save a cache of 500,000 records", "restart", "save a cache of 500,000 records", "Redis"),
  ];
}

/** The tables of the page of results, by heading. They include the cases in which a peer is faster. */
export const SECTIONS: Readonly<Record<string, readonly Selection[]>> = {
  Objects: [
    ...firstUse("Bun"),
    {
      label: "Get and sum 800 MB in a new process",
      bench: "get-sum",
      what: "the same beside a file",
      peer: "read into a buffer",
      peerLabel: "reading a file in /dev/shm",
    },
    {
      label: "Put 256 MiB",
      bench: "put-warm",
      what: "put of 256 MiB",
      peer: "TypedArray.set",
      pages: "warm",
      inverse: PER_256_MIB,
    },
    ...[MAPPED, IPC, "Redis", "LMDB"].map(peer => send("64 MiB", peer)),
    ...[MAPPED, IPC, "Redis"].map(peer => send("1 KiB", peer)),
    { label: "Send 1 KiB in quick succession", bench: "peers", what: "messages of 1 KiB", peer: IPC },
    { label: "Peek at a small object", bench: "peek", what: "peek of 10 bytes: an object", inverse: PER_CALL },
    { label: "Put a number", bench: "put-small", what: "put(0)", inverse: PER_CALL },
    { label: "YCSB A (50% updates), 4 processes", bench: "ycsb", what: "YCSB A, 4 clients", peer: "" },
    { label: "YCSB C (reads only), 4 processes", bench: "ycsb", what: "YCSB C, 4 clients", peer: "" },
    { label: "SharedMap: read one of 1,000,000 records", bench: "collections:products", what: "one record", peer: "" },
    {
      label: "Change 100 of 1,000,000 records",
      bench: "collection-updates",
      what: "change and publish",
      peer: "lmdb",
    },
    ...everyday("Bun"),
    { label: "Import 20 MB of CSV (CPU time)", bench: "csv", what: "import 20 MB", peer: "papaparse" },
    { label: "Start a process, put and peek", bench: "start-up", what: "a process that opens a store", peer: "lmdb" },
    { label: "The same without the code cache", bench: "start-up", what: "the same without the code", peer: "lmdb" },
    { label: "Recover 1,000,000 objects after a crash", bench: "recovery", what: "recovery of 1,000,000" },
  ],
  "Streams of frames": frames("Bun"),
  "A crowded store": [
    ["A message to a process that reads 10,000 channels", "message to a reader", "a reader"],
    ["A message to a process that reads 10,000 channels", "the same", "Redis"],
    ["An actor call beside 20,000 pending gets", "actor call, beside 20,000 pending gets", "an empty"],
    ["A frame of 1 MiB by `get`, beside a million objects", "frame by get", "an empty"],
  ].map(([label, what, peer]) => ({ label: label!, bench: "crowded:bun", what: what!, peer })),
  "Live data": [
    {
      label: "Longest event loop pause of a reader, with updates of a value of 100 KiB",
      bench: "pauses",
      what: "longest turn while following 100 KiB",
      peer: "a reader",
    },
    {
      label: "The same, with small updates of 1,000,000 records",
      bench: "pauses",
      what: "longest turn while following 100 of",
      peer: "a reader",
    },
    {
      label: "Memory with `retireAfter` and `unsafeReuse`, for 25 MiB six times a second",
      bench: "pauses",
      what: "versions in memory",
    },
    { label: "The same without `unsafeReuse`", bench: "pauses", what: "the same without unsafeReuse" },
    {
      label: "Its forced full garbage collections, in 10 seconds",
      bench: "pauses",
      what: "its forced full collections",
    },
    { label: "CPU per process of 128 idle followers", bench: "pauses", what: "CPU per process", peer: "8 followers" },
  ],
  "Caches, channels and locks": [
    {
      label: "Cache hit, one key, decoded each time",
      bench: "patterns-cache",
      what: "hit, fresh value",
      peer: "Redis",
      peerLabel: "Redis, not pipelined",
      inverse: PER_CALL,
    },
    {
      label: "Cache hit, one key, shared value",
      bench: "patterns-cache",
      what: "hit, shared value",
      peer: "lru-cache",
      inverse: PER_CALL,
    },
    { label: "Channel, 1 KiB messages", bench: "patterns-channel", what: "channel, 1 KiB, one at a time", peer: IPC },
    { label: "Channel, 1 MiB messages", bench: "patterns-channel", what: "channel, 1 MiB", peer: IPC },
    {
      label: "Lock and unlock, uncontended",
      bench: "patterns-sync",
      what: "lock, uncontended",
      peer: "Redis",
      inverse: PER_CALL,
    },
    {
      label: "Rate limiter",
      bench: "patterns-sync",
      what: "rate limiter",
      peer: "Redis",
      inverse: PER_CALL,
      isInReadme: true,
    },
  ],
  "Tasks and actors": [
    {
      label: "5,000 empty tasks at once",
      bench: "tasks-calls",
      what: "null task by pool.run, many",
      peer: "piscina",
    },
    {
      label: "5,000 empty tasks at once",
      bench: "tasks-calls",
      what: "null task by pool.run, many",
      peer: "Bun's Worker",
    },
    ...["piscina", WORKER, "BullMQ"].map(peer => ({ ...ONE_TASK, peer })),
    {
      label: "The same, with `submit` and `get`",
      bench: "tasks-calls",
      what: "null task, one at a time",
      peer: "piscina",
    },
    {
      label: "`pool.run` through a server",
      bench: "tasks-calls",
      what: "null task in a server's",
      peer: "an embedded",
    },
    ...[
      ["A task and one that takes its result", "pool.get(g.submit(f.submit())), Bun"],
      ["Each link of a chain of 1,000 tasks", "each link of a chain of 1,000, Bun"],
    ].map(([label, what]) => ({ label: label!, bench: "tasks-dependent", what: what!, peer: "pool." })),
    { label: "CPU per call, 1 ms apart", bench: "tasks-calls", what: "CPU per call", peer: "polling" },
    { label: "Actor calls, one at a time", bench: "tasks-calls", what: "actor call, one", peer: "one Worker" },
    {
      label: "Send 100 MB to a task and back",
      bench: "tasks-array",
      what: "task that returns",
      peer: "postMessage",
      isInReadme: true,
    },
    { label: "Start a pool and run one task", bench: "start-up", what: "from a process's start", peer: "piscina" },
    { label: "The same without the code cache", bench: "start-up", what: "a pool's first result", peer: "piscina" },
  ],
  [ON_NODE]: [
    ...firstUse("Node.js"),
    {
      label: "Read one of 1,000,000 records",
      bench: "node",
      what: "one record",
      peer: "lmdb",
      isInReadme: true,
    },
    { label: "Private memory that reading them adds to a process", bench: "node", what: "private memory" },
    { label: "Private memory of an empty process", bench: "node", what: "to an empty process" },
    { label: "Cache hit, one key, decoded each time", bench: "node", what: "cache hit", peer: "ioredis, one" },
    { label: "Cache hit, one key, decoded each time", bench: "node", what: "cache hit", peer: "ioredis, pipelines" },
    {
      label: "Send 64 MiB to another process",
      bench: "node",
      what: "64 MiB",
      peer: "child_process",
      peerLabel: "child_process IPC",
      pages: "warm",
    },
    ...frames("Node.js"),
    ...everyday("Node.js"),
  ],
  Cluster: [
    {
      label: "Get 256 MiB from another node",
      bench: "cluster-pull",
      what: "pull of 256 MiB",
      peer: "raw TCP",
      inverse: PER_256_MIB,
    },
    {
      label: "Get 1 KiB from another node, one at a time",
      bench: "cluster-small",
      what: "pulls of 1 KiB from another node, one at a time",
      peer: "a WebSocket",
      peerLabel: "a WebSocket echo",
      inverse: PER_CALL,
    },
    {
      label: "Empty tasks on another node, 5,000 at once",
      bench: "cluster-tasks",
      what: "empty tasks on another node, many",
      peer: "local tasks",
    },
    {
      label: "Empty tasks on another node, one at a time",
      bench: "cluster-tasks",
      what: "empty tasks on another node, one",
      peer: "local tasks",
    },
  ],
};

/** The rows of the serialization table: each benchmark with a description of its data. */
export const CODEC_SETS: Readonly<Record<string, string>> = {
  "codec:small-object": "An object with 10 fields",
  "codec:records": "10,000 records with a Date",
  "codec:graph": "A cyclic graph of 10,000 nodes",
  "codec:doubles": "An array of 100,000 doubles",
  "codec:tree": "A tree of 9,841 objects",
};

/** The benchmark that compares the codec with JSON on real data. */
export const CODEC_JSON = "codec-json";

/** The benchmarks that the documentation shows. */
export function publishedBenches(): string[] {
  const selected = Object.values(SECTIONS).flatMap(section => section.map(({ bench }) => bench));
  return [...new Set([...selected, ...Object.keys(CODEC_SETS), CODEC_JSON])];
}

/** Finds the selected row. A row whose peer was not measured does not count. */
export function findRow(rows: readonly RecordedRow[], { bench, what, peer }: Selection): RecordedRow | undefined {
  const hasPeer = (row: RecordedRow) =>
    peer === undefined || (speedUp(row) !== undefined && row.limit!.what.startsWith(peer));
  return rows.find(row => row.bench === bench && row.what.trim().startsWith(what) && hasPeer(row));
}

/** Describes the results that the documentation would show, but the run lacks. */
export function missingResults(rows: readonly RecordedRow[]): string[] {
  const selections = Object.values(SECTIONS).flat();
  return [
    ...selections.filter(selection => findRow(rows, selection) === undefined).map(describe),
    ...[...Object.keys(CODEC_SETS), CODEC_JSON].filter(bench => !rows.some(row => row.bench === bench)),
  ];
}

/** The results of the README's picture of memory. @throws if the run lacks one */
export function memoryRows(rows: readonly RecordedRow[]): { reader: RecordedRow; shared: RecordedRow } {
  const bench = "collections:products";
  return {
    reader: requireRow(rows, { label: "A reader's memory", bench, what: "private memory", peer: "a Map in the heap" }),
    shared: requireRow(rows, { label: "The size of the SharedMap", bench, what: "size" }),
  };
}

/** The results of the README's chart: two for each job, which share Plasmid's measurement. @throws if the run lacks one */
export function headlineRows(rows: readonly RecordedRow[]): [Selection, RecordedRow][][] {
  return HEADLINES.map(({ peers, ...job }) =>
    peers.map(([peer, peerLabel]) => {
      const selection = { ...job, peer, peerLabel };
      return [selection, requireRow(rows, selection)];
    }),
  );
}

/** The results of the README's table. Those that the run lacks are left out. */
export function readmeRows(rows: readonly RecordedRow[]): [Selection, RecordedRow][] {
  return withoutHeadings().flatMap(selection => {
    const row = selection.isInReadme ? findRow(rows, selection) : undefined;
    return row === undefined ? [] : [[selection, row]];
  });
}

/** All selections, with labels that name Node.js where the heading did. */
function withoutHeadings(): Selection[] {
  return Object.entries(SECTIONS).flatMap(([heading, section]) =>
    section.map(selection =>
      heading === ON_NODE ? { ...selection, label: `Node.js: ${selection.label}` } : selection,
    ),
  );
}

function requireRow(rows: readonly RecordedRow[], selection: Selection): RecordedRow {
  const row = findRow(rows, selection);
  if (row === undefined) throw new Error(`the run lacks a headline result: ${describe(selection)}`);
  return row;
}

function describe({ bench, what, peer }: Selection): string {
  return `${bench}, "${what}"${peer ? ` against ${peer}` : ""}`;
}
