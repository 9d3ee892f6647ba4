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

export type Result = [selection: Selection, row: RecordedRow];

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
    label: "Change one of a SharedMap's 500,000 records",
    bench: "everyday:update",
    what: "update one of 500,000 records, Bun",
    peers: REDIS_AND_LMDB,
  },
];

type Runtime = "Bun" | "Node.js";

/** Labels results as those of Node.js. All others are Bun's. */
function onNode(...selections: Selection[]): Selection[] {
  return selections.map(selection => ({ ...selection, label: `Node.js: ${selection.label}` }));
}

function onBoth(select: (runtime: Runtime) => Selection[]): Selection[] {
  return [...select("Bun"), ...onNode(...select("Node.js"))];
}

/** Selects a row whose name ends with the runtime. */
function ofRuntime(runtime: Runtime, label: string, bench: string, what: string, peer: string): Selection {
  return { label, bench, what: `${what}, ${runtime}`, peer };
}

/** Adds the comparison with Redis, which is measured only on Bun. */
function withRedis(runtime: Runtime, selection: Selection): Selection[] {
  return runtime === "Bun" ? [selection, { ...selection, peer: "Redis" }] : [selection];
}

/** Selects a row of new stores and new processes. */
function firstUse(label: string, variant: string, what: string): Selection {
  return { label, bench: `mapped-file:${variant}`, what, peer: "", pages: "fresh" };
}

function send(size: string, peer: string): Selection {
  return { label: `Send ${size} to another process`, bench: "peers", what: size, peer, pages: "warm" };
}

/** Selects the rows of streams of frames: the usual way, and the slowest. */
function frames(runtime: Runtime): Selection[] {
  const row = (label: string, way: string, mib: number): Selection => ({
    label,
    bench: `hand-off:${mib}MiB`,
    what: `${way}, ${mib} MiB, ${runtime}`,
    peer: "a ring",
  });
  const steady = row("Frames of 6 MiB to another process, with `get`", "get", 6);
  return [
    { ...steady, isInReadme: runtime === "Bun" },
    { ...steady, label: "The first 2 GiB of that stream", what: `${steady.what}: start`, pages: "fresh" },
    row("Frames of 6 MiB, with `lease.use`", "lease.use", 6),
    row("Frames of 1 MiB, with `pool.run`", "pool.run", 1),
    {
      label: "99th percentile of a frame of 6 MiB, with `get` and a large heap",
      bench: "hand-off:6MiB-large-heap",
      what: `get, 6 MiB, large heap, ${runtime}: 99th`,
      peer: "a ring",
    },
  ];
}

/** Selects the rows of single records of real data sets: read by key, decoded, and passed to another process. */
function realRecords(runtime: Runtime): Selection[] {
  const row = (way: string, label: string, what: string, peer: string) =>
    ofRuntime(runtime, label, `records:${way}`, what, peer);
  const pass = (what: string) => row("pass", `Pass ${what}`, what, "the same as JSON");
  return [
    ...["a session", "a movie", "a webhook"].flatMap(record => [
      {
        ...row("read", `Read ${record} by name, with \`store.peek\``, `peek of ${record} by name`, "lmdb"),
        isInReadme: record === "a movie",
      },
      row("read", `Read ${record} from a cache`, `cache.get of ${record}`, "lmdb"),
    ]),
    ...["a flight", "a session", "a movie", "a GeoJSON feature", "a webhook"].map(record =>
      row("decode", `Decode ${record}`, `decode ${record}`, "msgpackr"),
    ),
    ...["a movie", "a webhook"].flatMap(record => [
      pass(`${record} as a task's argument`),
      pass(`${record} through a channel`),
    ]),
  ];
}

/** Selects the rows that change one record: under a name of its own, and in a SharedMap. */
function updates(runtime: Runtime): Selection[] {
  const row = (label: string, bench: string, what: string) => ofRuntime(runtime, label, bench, what, "lmdb");
  const writers = (label: string, way: string) =>
    ["one process", "four processes"].map(processes =>
      row(`${label}, ${processes}`, "writers", `update one of 200,000 records, ${way}, ${processes}`),
    );
  const [alone, together] = writers("Change one of 200,000 named records", "a name for each");
  return [
    { ...alone!, isInReadme: runtime === "Bun" },
    together!,
    ...writers("The same in a SharedMap, with `update`", "SharedMap, update"),
    ...withRedis(
      runtime,
      row("Change one of a SharedMap's 500,000 records", "everyday:update", "update one of 500,000 records"),
    ),
    ...[2, 20, 200].map(kb =>
      row(`Change a record of ${kb} KB in a SharedMap of 40 MB`, "everyday:large", `update a record of ${kb} KB`),
    ),
  ];
}

function encoding(runtime: Runtime): Selection[] {
  const row = (bench: string, what: string, message: string, peer: string) =>
    ofRuntime(runtime, `Encode ${message}`, bench, `${what} ${message}`, peer);
  return [
    row("everyday:read", "encode", "a page of 50 records", "msgpackr, records"),
    ...["a webhook", "5 nested records", "200 nested records", "20 records of one of 300 shapes"].map(message =>
      row("messages:encode", "encode,", message, "msgpackr"),
    ),
  ];
}

function batches(label: string, what: string, peer = "a loop"): Selection {
  return { label, bench: "tasks-batches", what, peer };
}

/** Selects a wide graph of tasks, and one in which each step waits for the last. */
function graphs(variant: "local" | "cluster"): Selection[] {
  return ["shuffle", "stencil"].map(shape => ({
    label: `A ${shape} of tasks on 16 workers${variant === "cluster" ? " of four nodes" : ""}`,
    bench: `tasks-graphs:${variant}`,
    what: shape,
    peer: "an ideal",
  }));
}

const RANDOM_READS = "get and 100,000 random reads";
const SHARED_READ = "Read one of a SharedMap's 1,000,000 records";
const HUGE_READ = "Get 256 MiB in huge pages, read 100,000 values";

/** The sections of the page of results, by heading: the rows that help someone choose, and the worst losses. */
export const SECTIONS: Readonly<Record<string, readonly Selection[]>> = {
  "Real records": onBoth(realRecords),
  "Whole jobs": [
    { label: "Import 20 MB of CSV into a SharedMap, CPU time", bench: "csv", what: "import", peer: "papaparse" },
    { label: "Build a SharedMap of 1,000,000 records", bench: "collections:products", what: "build", peer: "" },
    ...onBoth(runtime =>
      ["Save", "Load"].map(verb => {
        const job = `${verb} a cache of 500,000 records`;
        return ofRuntime(runtime, job, "restart", job.toLowerCase(), "Redis");
      }),
    ),
    { label: "Start a process, put and peek", bench: "start-up", what: "a process that opens a store", peer: "lmdb" },
    { label: "Start a pool and run one task", bench: "start-up", what: "from a process's start", peer: "piscina" },
    { label: "The same without the code cache", bench: "start-up", what: "a pool's first result", peer: "piscina" },
    { label: "Recover 1,000,000 objects after a crash", bench: "recovery", what: "recovery of 1,000,000" },
    batches("Batches of 1 MiB through a task and a group of actors, ten times the store", "a task and a group"),
    ...["256 B", "1 MiB"].map(size => batches(`Batches of ${size} through two actors`, `batches of ${size}`)),
    batches("Uneven batches through 16 actors, in order", "uneven batches", "an ideal"),
    { label: "`pool.map` over 3,000,000 flights", bench: "tasks-map", what: "map over 200", peer: "two threads" },
    { label: "The same, already in the store", bench: "tasks-map", what: "map over refs", peer: "two threads" },
  ],
  Updates: onBoth(updates),
  Objects: [
    { ...firstUse(HUGE_READ, "read", `${RANDOM_READS}, Bun`), isInReadme: true },
    {
      ...firstUse("The same without huge pages", "read", `without huge pages, ${RANDOM_READS}, Bun`),
      isInReadme: true,
    },
    firstUse("Put 256 MiB", "read", "the first put of 256 MiB, Bun"),
    ...[MAPPED, IPC, "Redis", "LMDB"].map(peer => send("64 MiB", peer)),
    ...[IPC, "Redis"].map(peer => send("1 KiB", peer)),
    { label: SHARED_READ, bench: "collections:products", what: "one record", peer: "" },
    ...onNode(
      firstUse(HUGE_READ, "read", `${RANDOM_READS}, Node.js`),
      { label: SHARED_READ, bench: "node", what: "one record", peer: "lmdb", isInReadme: true },
      { label: "Private memory that reading them adds to a process", bench: "node", what: "private memory" },
    ),
  ],
  "Streams of frames": [
    ...onBoth(frames),
    {
      ...firstUse("Frames of 64 KiB through a channel", "stream", "2 GiB in frames of 64 KiB, Bun"),
      inverse: FRAME_RATE,
    },
  ],
  "Caches, channels and locks": [
    ...onBoth(runtime =>
      withRedis(
        runtime,
        ofRuntime(
          runtime,
          "Cache hit, one of 50,000 records",
          "everyday:read",
          "cache.get of one of 50,000 records",
          "lmdb",
        ),
      ),
    ),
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
    ...["ioredis, one", "ioredis, pipelines"].flatMap(peer =>
      onNode({ label: "Cache hit, one key, decoded each time", bench: "node", what: "cache hit", peer }),
    ),
    { label: "Channel, 1 KiB messages", bench: "patterns-channel", what: "channel, 1 KiB, one at a time", peer: IPC },
    {
      label: "A message to a process that reads 10,000 channels",
      bench: "crowded:bun",
      what: "message to a reader",
      peer: "a reader",
    },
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
    ...["piscina", WORKER].map(peer => ({
      label: "5,000 empty tasks at once",
      bench: "tasks-calls",
      what: "null task by pool.run, many",
      peer,
    })),
    ...["piscina", WORKER, "BullMQ"].map(peer => ({ ...ONE_TASK, peer })),
    {
      label: "One empty task at a time, through a server",
      bench: "tasks-calls",
      what: "null task in a server's",
      peer: "an embedded",
    },
    { label: "Actor calls, one at a time", bench: "tasks-calls", what: "actor call, one", peer: "one Worker" },
    {
      label: "Send 100 MB to a task and back",
      bench: "tasks-array",
      what: "task that returns",
      peer: "postMessage",
      isInReadme: true,
    },
    ...graphs("local"),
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
      label: "Empty tasks on another node, one at a time",
      bench: "cluster-tasks",
      what: "empty tasks on another node, one",
      peer: "local tasks",
    },
    ...graphs("cluster"),
  ],
  "Encoding messages": [
    ...onBoth(encoding),
    ...onNode({
      label: "Encode 20 nested records in a process without a store",
      bench: "messages:alone",
      what: "encode without a store, 20 nested records",
      peer: "msgpackr",
    }),
  ],
};

const SELECTIONS = Object.values(SECTIONS).flat();

/** The rows of the serialization table: each benchmark with a description of its data. */
export const CODEC_SETS: Readonly<Record<string, string>> = {
  "codec:small-object": "An object with 10 fields",
  "codec:records": "10,000 records with a Date",
  "codec:tree": "A tree of 9,841 objects",
};

/** The benchmark that compares the codec with JSON on real data. */
export const CODEC_JSON = "codec-json";

/** The benchmarks that the documentation shows. */
export function publishedBenches(): string[] {
  return [...new Set([...SELECTIONS.map(({ bench }) => bench), ...Object.keys(CODEC_SETS), CODEC_JSON])];
}

/** Finds the selected row. A row whose peer was not measured does not count. */
export function findRow(rows: readonly RecordedRow[], { bench, what, peer }: Selection): RecordedRow | undefined {
  const hasPeer = (row: RecordedRow) =>
    peer === undefined || (speedUp(row) !== undefined && row.limit!.what.startsWith(peer));
  return rows.find(row => row.bench === bench && row.what.trim().startsWith(what) && hasPeer(row));
}

/** Describes the results that the documentation would show, but the run lacks. */
export function missingResults(rows: readonly RecordedRow[]): string[] {
  return [
    ...SELECTIONS.filter(selection => findRow(rows, selection) === undefined).map(describe),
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
export function headlineRows(rows: readonly RecordedRow[]): Result[][] {
  return HEADLINES.map(({ peers, ...job }) =>
    peers.map(([peer, peerLabel]) => {
      const selection = { ...job, peer, peerLabel };
      return [selection, requireRow(rows, selection)];
    }),
  );
}

/** The results of the README's table. Those that the run lacks are left out. */
export function readmeRows(rows: readonly RecordedRow[]): Result[] {
  return SELECTIONS.flatMap(selection => {
    const row = selection.isInReadme ? findRow(rows, selection) : undefined;
    return row === undefined ? [] : [[selection, row]];
  });
}

function requireRow(rows: readonly RecordedRow[], selection: Selection): RecordedRow {
  const row = findRow(rows, selection);
  if (row === undefined) throw new Error(`the run lacks a headline result: ${describe(selection)}`);
  return row;
}

function describe({ bench, what, peer }: Selection): string {
  return `${bench}, "${what}"${peer ? ` against ${peer}` : ""}`;
}
