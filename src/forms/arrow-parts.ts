import type { Batch, Column, Table } from "@uwdata/flechette";
import { viewOf } from "../arrow/ipc/metadata.ts";
import { bytesIn, cutPieces, type Pieces } from "./pieces.ts";

// flechette writes only one dictionary for all batches. So a table whose batches have different ones is written in parts.

/** The bytes of the mark and the length that begin a message. The end of a stream has only these. */
const PREFIX = 8;

/** Joins the streams of a table's parts: without the schemas of all but the first, and the ends of all but the last. */
export function joinStreams(streams: readonly Pieces[]): Pieces {
  const last = streams.length - 1;
  return streams.flatMap((stream, i) => {
    const schemaEnd = PREFIX + viewOf(stream[0]!).getInt32(4, true);
    return cutPieces(stream, i && schemaEnd, bytesIn(stream) - (i === last ? 0 : PREFIX));
  });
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
