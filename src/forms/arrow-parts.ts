import type { Batch, Column, Table } from "@uwdata/flechette";
import { messageAt, viewOf } from "../arrow/ipc/metadata.ts";

// flechette writes only one dictionary for all batches. So a table whose batches have different ones is written in parts.

const END = 8;

/** Joins the streams of a table's parts: without the schemas of all but the first, and the ends of all but the last. */
export function joinStreams(streams: readonly Uint8Array[]): Uint8Array {
  const { end } = messageAt(viewOf(streams[0]!), 0)!;
  const last = streams.length - 1;
  return Buffer.concat(streams.map((stream, i) => stream.subarray(i && end, i === last ? undefined : -END)));
}

const dictionariesOf = (batch: Batch<unknown>): Column<unknown>[] => {
  const { dictionary, children = [] } = batch as { dictionary?: Column<unknown>; children?: Batch<unknown>[] };
  return [...(dictionary === undefined ? [] : [dictionary]), ...children.flatMap(dictionariesOf)];
};

/** Where the parts of a table begin whose batches have the same dictionaries. */
export function partsOfTable({ children }: Table): number[] {
  const all = (children[0]?.data ?? []).map((_, i) => children.flatMap(({ data }) => dictionariesOf(data[i]!)));
  return all.flatMap((own, i) => (i === 0 || own.some((each, j) => each !== all[i - 1]![j]) ? [i] : []));
}
