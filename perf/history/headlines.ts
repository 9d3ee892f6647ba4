import { formatNumber, textOf } from "../stats/format.ts";
import type { Sample } from "../stats/sample.ts";
import { table } from "./figures.ts";
import type { Recording } from "./recording.ts";

interface Headline {
  label: string;
  bench: string;
  /** A prefix of the row's name. */
  what: string;
  /** The baselines to show next to the result. Maps each label to a prefix of the baseline's name. */
  baselines?: Readonly<Record<string, string>>;
}

const PEERS = { "Bun's IPC": "Bun's IPC", Redis: "Redis" };

const HEADLINES: readonly Headline[] = [
  {
    label: "get and sum of 800 MB in another process",
    bench: "get-sum",
    what: "the same beside a file",
    baselines: { "reading a file in `/dev/shm`": "read into a buffer" },
  },
  { label: "peek of a small object", bench: "peek", what: "peek of 10 bytes: an object" },
  { label: "64 MiB to a waiting process", bench: "peers", what: "64 MiB to a process", baselines: PEERS },
  { label: "1 KiB to a waiting process", bench: "peers", what: "1 KiB to a process", baselines: PEERS },
  {
    label: "many empty tasks at once, results in the store",
    bench: "tasks-calls",
    what: "null task, many at once",
    baselines: { piscina: "piscina", "Ray, as published for another machine": "Ray" },
  },
  {
    label: "256 MiB from another node, two nodes on one machine",
    bench: "cluster-pull",
    what: "pull of 256 MiB",
    baselines: { "raw TCP": "raw TCP" },
  },
  {
    label: "encoding 10,000 records with a Date",
    bench: "codec:b",
    what: "b: 10,000 records with a Date, encode",
    baselines: { msgpackr: "msgpackr" },
  },
  {
    label: "recovery of a store with 1,000,000 objects after a crash",
    bench: "recovery",
    what: "recovery of 1,000,000",
  },
];

/** Formats the README's table. @throws if the run lacks a row or baseline that the table shows */
export function headlinesOf({ rows, at, machine, bun }: Recording): string {
  const cells = HEADLINES.map(({ label, bench, what, baselines = {} }) => {
    const found = rows.filter(row => row.bench === bench && row.what.trim().startsWith(what));
    const peers = Object.entries(baselines).map(([name, start]) => {
      const row = found.find(({ limit }) => limit?.what.startsWith(start) && limit.measured.median > 0);
      if (row === undefined) throw new Error(`the run has no row "${what}" of ${bench} with the peer ${start}`);
      return { row, text: `${name}: ${medianText(row.limit!.measured, row.unit)}` };
    });
    const own = peers[0]?.row ?? found[0];
    if (own === undefined) throw new Error(`the run has no row "${what}" of ${bench}`);
    return [label, medianText(own.measured, own.unit), peers.map(({ text }) => text).join("; ")];
  });
  const environment = `Medians of one run of \`bun perf --full\` on ${at.slice(0, 10)}: ${machine.split(",")[0]}, Bun ${bun}.`;
  return [environment, "", ...table(["what", "Plasmid", "compared with"], cells)].join("\n");
}

function medianText(sample: Sample, unit: string): string {
  if (unit === "µs" && sample.median >= 1000) return `${formatNumber(sample.median / 1000)} ms`;
  return textOf({ ...sample, count: 1 }, unit);
}
