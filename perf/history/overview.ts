/** The headline rows that open both the summary and the dashboard. */
import { speedUp } from "../run/speed-up.ts";
import { formatNumber, textOf } from "../stats/format.ts";
import { type Change, changeOf } from "./changes.ts";
import type { RecordedRow, Recording } from "./recording.ts";

export interface Headline {
  label: string;
  bench: string;
  /** A prefix of the row's name. */
  what: string;
  /** A prefix of the name of the peer that a user would choose. Without it, the row has only one. */
  peer?: string;
}

export const HEADLINES: readonly Headline[] = [
  { label: "YCSB A, 4 clients", bench: "ycsb", what: "YCSB A, 4 clients" },
  { label: "YCSB C, 4 clients", bench: "ycsb", what: "YCSB C, 4 clients" },
  { label: "put of 256 MiB", bench: "put-warm", what: "put of 256 MiB" },
  { label: "a new reader, 256 MiB", bench: "mapped-file:read", what: "get and 100,000 random reads" },
  { label: "1 MiB to a process", bench: "hand-off:1MiB", what: "get, 1 MiB" },
  { label: "channel, 1 KiB", bench: "patterns-channel", what: "channel, 1 KiB, one at a time" },
  { label: "cache hit", bench: "patterns-cache", what: "hit, shared value" },
  { label: "lock and unlock", bench: "patterns-sync", what: "lock, uncontended" },
  { label: "many empty tasks", bench: "tasks-calls", what: "null task by pool.run, many", peer: "piscina" },
  { label: "encode 10,000 records", bench: "codec:records", what: "10,000 records with a Date, en", peer: "msgpackr" },
  { label: "decode 10,000 records", bench: "codec:records", what: "10,000 records with a Date, de", peer: "msgpackr" },
  { label: "start, put and peek", bench: "start-up", what: "a process that opens a store" },
  { label: "256 MiB from a node", bench: "cluster-pull", what: "pull of 256 MiB" },
];

/** A headline's result, as text. */
export interface OverviewLine {
  label: string;
  row: RecordedRow;
  measured: string;
  /** Such as "2.50 times faster than lmdb". Empty if no peer was measured. */
  comparison: string;
  /** How the ratio to the peer has changed. Empty unless both runs measured the row. */
  change: string;
  /** The factor of a clear improvement of the code since the previous run; 1 if there is none. */
  improvement: number;
}

/** Lists the headlines that a run has measured. */
export function overviewOf(recording: Recording, previous: Recording | undefined): OverviewLine[] {
  return HEADLINES.flatMap(headline => {
    const row = rowOf(recording.rows, headline);
    if (row === undefined) return [];
    const before = rowOf(previous?.rows ?? [], { ...headline, what: row.what.trim(), peer: row.limit?.what ?? "" });
    const isFresh = !recording.earlier?.includes(row.bench);
    const isComparable = isFresh && before !== undefined && before.limit?.what === row.limit?.what;
    const found = isComparable ? changeOf(previous!, before, recording, row) : undefined;
    const improvement = found === undefined || found.isMachine ? 1 : found.times;
    const change = found === undefined ? "" : changeText(found);
    return [
      { label: headline.label, row, measured: measuredText(row), comparison: comparisonText(row), change, improvement },
    ];
  });
}

/** Falls back to another peer, or to none, if the preferred one is not installed. */
function rowOf(rows: readonly RecordedRow[], { bench, what, peer = "" }: Headline): RecordedRow | undefined {
  const found = rows.filter(row => row.bench === bench && row.what.trim().startsWith(what));
  const compared = found.filter(row => speedUp(row) !== undefined);
  return compared.find(({ limit }) => limit!.what.startsWith(peer)) ?? compared[0] ?? found[0];
}

function measuredText({ measured, unit }: RecordedRow): string {
  // On a busy machine a row can have no result.
  return measured.median > 0 ? textOf({ ...measured, count: 1 }, unit) : "not measured";
}

function comparisonText(row: RecordedRow): string {
  const times = speedUp(row);
  if (times === undefined) return "";
  // What follows the comma describes how the peer is used.
  const [peer] = row.limit!.what.split(",");
  const factor = formatNumber(Math.max(times, 1 / times));
  return factor === "1.00" ? `as fast as ${peer}` : `${factor} times ${times > 1 ? "faster" : "slower"} than ${peer}`;
}

export function changeText({ times, isMachine }: Change): string {
  if (isMachine) return "machine changed";
  if (times === 1) return "no clear change";
  return `${formatNumber(Math.max(times, 1 / times))} times ${times > 1 ? "better" : "worse"}`;
}
