/** Chooses and opens the shared structures of a rate limiter. docs/internals/format.md describes them. */

import { isFull } from "../native/failure.ts";
import { LimitOverflow } from "../native/layout.ts";
import { arrayOver } from "../native/views.ts";
import { type SharedStructure, type SharedStructures, StructureKind } from "../store/shared/structures.ts";

/** A hash table bucket: its size (`PLASMID_LIMIT_GROUP_BYTES`), and the average keys planned for it (31 fit). */
const GROUP = { bytes: 4096, keys: 16 };
const DEFAULT_GROUPS = 512;

/** A limiter for more keys starts with the default table, and grows. */
const MAX_TABLE_KEYS = 65_536;

export interface LimiterTable {
  readonly table: SharedStructure;
  /** The structure through which the table grows. Undefined if the store had room only for the table. */
  readonly overflow: SharedStructure | undefined;
}

/**
 * A table's name includes its window and size, so an application can change either at any time.
 * Limiters without `keys` share a table with the first limiter that sets `keys`; a common overflow structure records
 * which table that is.
 */
export function openLimiterTable(
  structures: SharedStructures,
  name: string,
  windowMs: number,
  keys: number | undefined,
): LimiterTable {
  // The core pins these structures while they contain unexpired uses.
  const open = (settings: string, bytes: number, more?: { references: number; initial: Uint8Array }) =>
    structures.open(StructureKind.limiter, name, { bytes, isPersistent: false, settings, ...more });
  const hasTable = (groups: number) => structures.has(StructureKind.limiter, name, `${windowMs}/${groups}`);

  function openOverflow(settings: string, groups: number): SharedStructure | undefined {
    const initial = new Uint8Array(LimitOverflow.size);
    new DataView(initial.buffer).setUint32(LimitOverflow.groups, groups, true);
    try {
      return open(settings, initial.length, { references: 2 * groups, initial });
    } catch (error) {
      if (isFull(error)) return undefined;
      throw error;
    }
  }

  // Whether a limiter with `keys` uses the common table. It prefers an existing table of its own size, with its counts.
  function joins(header: Uint32Array): boolean {
    const isSameSize = header[LimitOverflow.groups / 4] === own;
    if (isSameSize || !hasTable(own)) Atomics.compareExchange(header, LimitOverflow.stated / 4, 0, own);
    return isSameSize || header[LimitOverflow.stated / 4] === own;
  }

  const own = keys === undefined || keys > MAX_TABLE_KEYS ? DEFAULT_GROUPS : Math.ceil(keys / GROUP.keys);
  const common = `${windowMs}+`;
  // A limiter that could not join the common table has counts in its own, so it must look for that one first.
  let overflow = keys === undefined ? undefined : open(`${common}${own}`, 0);
  if (overflow === undefined) {
    overflow = open(common, 0) ?? openOverflow(common, hasTable(DEFAULT_GROUPS) ? DEFAULT_GROUPS : own);
    if (overflow !== undefined && keys !== undefined && !joins(arrayOver(Uint32Array, overflow.buffer))) {
      structures.close(overflow);
      overflow = openOverflow(`${common}${own}`, own);
    }
  }
  const groups = (overflow && arrayOver(Uint32Array, overflow.buffer)[LimitOverflow.groups / 4]) || own;
  try {
    return { table: open(`${windowMs}/${groups}`, groups * GROUP.bytes)!, overflow };
  } catch (error) {
    // Free the overflow structure, or it would direct a limiter with fewer keys to this table that does not fit.
    if (overflow !== undefined && isFull(error)) structures.free(overflow);
    throw error;
  }
}
