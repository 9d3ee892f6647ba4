import { ScanFlag } from "../../native/code.ts";
import { ObjectRow } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import { pagesOf, type Scan } from "./object-info.ts";

/** Maximum number of names that are buffered before the first is yielded. */
const BATCH = 10_000;
const PAGES_PER_CHECK = 64;

interface ListedName {
  name: string;
  slot: number;
}

/** Yields the names on each page of a scan, excluding structures. Much faster than `objectsOf`. */
export function* namePagesOf(segment: Segment, scan?: Scan): Generator<ListedName[], void> {
  for (const rows of pagesOf(segment, scan)) {
    const page: ListedName[] = [];
    for (let row = 0; row < rows.count; row++) {
      const { name } = rows.names(row);
      if (name !== undefined) page.push({ name, slot: rows.word(row, ObjectRow.ref) });
    }
    yield page;
  }
}

/**
 * Yields the names that `patterns` selects, in bounded memory. A name that stays bound is yielded exactly once, even if
 * its object is replaced meanwhile. If at most `BATCH` names match, they are yielded in slot order, and names that the
 * caller adds while iterating are not included.
 */
export function* objectNamesOf(segment: Segment, patterns: readonly string[]): Generator<string, void> {
  const listed = listAtOnce(segment, patterns);
  if (listed !== undefined) return yield* inSlotOrder(listed);
  const batch: ListedName[] = [];
  for (const page of namePagesOf(segment, { patterns, flags: ScanFlag.BY_NAME }))
    if (batch.push(...page) > BATCH) yield* inSlotOrder(batch.splice(0));
  yield* inSlotOrder(batch);
}

/**
 * Scans by slot, which reads memory sequentially and is several times faster than by name. Returns undefined if over
 * `BATCH` names match, or after a concurrent put, which may have moved a name to a slot that was already scanned.
 */
function listAtOnce(segment: Segment, patterns: readonly string[]): ListedName[] | undefined {
  const stamp = () => segment.check(segment.core.plasmid_scan_stamp(segment.at));
  const before = stamp();
  const names: ListedName[] = [];
  let pages = 0;
  for (const page of namePagesOf(segment, { patterns }))
    if (names.push(...page) > BATCH || (++pages % PAGES_PER_CHECK === 0 && stamp() !== before)) return undefined;
  return stamp() === before ? names : undefined;
}

function inSlotOrder(names: ListedName[]): string[] {
  return names.sort((a, b) => a.slot - b.slot).map(({ name }) => name);
}
