import { formatBytes } from "../../base/units/size-text.ts";
import { Mine } from "../../native/code.ts";
import { ObjectRow } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import { pagesOf } from "../admin/object-info.ts";

/** Bounds the time that a failing put spends on its error. */
const MAX_SCANNED_OBJECTS = 2 ** 17;
const MAX_SHOWN_PREFIXES = 5;

/** A name up to its first `/` or `:`, or else up to its first digit. */
const PREFIX = /^(?:[^/:]{0,64}[/:]|\D{0,64})/u;

type Share = { bytes: number; count: number };

/** Returns the sentences of an error that say which names fill the store, sorted by `order`. Empty if none is pinned. */
export function describeNames(segment: Segment, order: keyof Share): string {
  const shares = new Map<string, Share>();
  let scanned = 0;
  for (const rows of pagesOf(segment)) {
    for (let row = 0; row < rows.count; row++) {
      const { name } = rows.names(row);
      if (name === undefined || (rows.word(row, ObjectRow.mine) & (Mine.PINNED_BY_NAME | Mine.PINNED)) === 0) continue;
      const prefix = PREFIX.exec(name)![0];
      const share = shares.getOrInsertComputed(prefix === name ? name : `${prefix}*`, () => ({ bytes: 0, count: 0 }));
      share.bytes += rows.wide(row, ObjectRow.extent);
      share.count++;
    }
    scanned += rows.count;
    if (scanned >= MAX_SCANNED_OBJECTS) break;
  }
  if (shares.size === 0) return "";
  const largest = [...shares].sort(([, a], [, b]) => b[order] - a[order]).slice(0, MAX_SHOWN_PREFIXES);
  const list = largest.map(
    ([prefix, { bytes, count }]) => `${JSON.stringify(prefix)} ${count} (${formatBytes(bytes)})`,
  );
  const sample = scanned >= MAX_SCANNED_OBJECTS ? ` among the first ${scanned} objects` : "";
  return `Named objects stay until they are freed. The largest prefixes${sample}: ${list.join(", ")}. `;
}
