import { CorruptError, type DamagedObject, InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import { Code } from "../../native/code.ts";
import { PayloadCheck, u64 } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import { ObjectRows } from "./object-info.ts";

/** What `Store.check` verifies. */
export interface CheckOptions {
  /**
   * Also verifies the checksums of all objects in memory, without blocking other processes. Corrupt objects are
   * quarantined. Requires a store that has been opened with `checksum: true`. Default: false.
   */
  payloads?: boolean;
}

export const CHECK_OPTION_NAMES = new OptionNames<CheckOptions>("check", { payloads: "boolean" });

const ROWS = 64;
const MAX_LISTED = 5;

export interface CheckedPayloads {
  damaged: DamagedObject[];
  /** The number and total size of the objects whose checksums match. */
  verified: number;
  bytes: number;
  /** Number of objects without a checksum: structures, and objects created before checksums were enabled. */
  unchecked: number;
}

/** Verifies payloads, quarantining bad objects if `repairs`. @throws InvalidArgumentError if checksums are off */
export function checkPayloads(segment: Segment, repairs: boolean): CheckedPayloads {
  const check = new Uint32Array(PayloadCheck.size / 4);
  const rows = new ObjectRows(ROWS);
  const damaged: DamagedObject[] = [];
  do {
    const result = segment.core.plasmid_check_payloads(segment.at, repairs ? 1 : 0, check, rows.words, ROWS);
    if (result === Code.INVALID) throw withoutChecksums(segment.name);
    const count = segment.check(result);
    for (let i = 0; i < count; i++) {
      const { ref, name, bytes, state } = rows.info(i);
      damaged.push({ ref, name, bytes, recovered: state === "spilled" || state === "promised" });
    }
  } while (check[PayloadCheck.cursor >> 2] !== 0);
  return {
    damaged,
    verified: check[PayloadCheck.verified >> 2]!,
    bytes: u64(check, PayloadCheck.bytes),
    unchecked: check[PayloadCheck.unchecked >> 2]!,
  };
}

function withoutChecksums(store: string): InvalidArgumentError {
  const advice = "open it with { checksum: true }, which covers the objects that are put from then on";
  return new InvalidArgumentError("the store does not checksum objects in memory", { store }, advice);
}

/** Quarantines the objects with damaged payloads. @throws CorruptError if there are any */
export function verifyPayloads(segment: Segment): void {
  const { damaged } = checkPayloads(segment, true);
  if (damaged.length === 0) return;
  const what = damaged.length === 1 ? "the bytes of an object" : `the bytes of ${damaged.length} objects`;
  throw new CorruptError(`${what} changed in memory: ${formatDamaged(damaged)}`, { store: segment.name }, damaged);
}

/** Formats the first few damaged objects, by name or ref. */
export function formatDamaged(damaged: readonly DamagedObject[]): string {
  const shown = damaged
    .slice(0, MAX_LISTED)
    .map(
      ({ ref, name, recovered }) =>
        `${name === undefined ? ref : JSON.stringify(name)}${recovered ? " (recovered)" : ""}`,
    );
  const rest = damaged.length - shown.length;
  return shown.join(", ") + (rest > 0 ? ` and ${rest} more` : "");
}
