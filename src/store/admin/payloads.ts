import { CorruptError, type DamagedObject, InvalidArgumentError } from "../../base/errors.ts";
import { OptionNames } from "../../base/option-names.ts";
import { Code } from "../../native/code.ts";
import { PayloadCheck, u64 } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import { ObjectRows } from "./object-info.ts";

/**
 * What `Store.check` verifies.
 *
 * @example `const options: CheckOptions = { payloads: true };`
 */
export interface CheckOptions {
  /**
   * Also reads all objects in memory, and compares their checksums, while other processes go on using the store. Objects with changed bytes are
   * quarantined. Only for a store that a process has opened with `checksum: true`. False by default.
   */
  payloads?: boolean;
}

export const CHECK_OPTION_NAMES = new OptionNames<CheckOptions>("check", { payloads: 1 });

const ROWS = 64;
const SHOWN = 5;

/** The result of a check of all payloads in memory. */
export interface CheckedPayloads {
  damaged: DamagedObject[];
  /** The number of objects whose bytes have their checksum, and the total of these bytes. */
  verified: number;
  bytes: number;
  /** The number of objects without a checksum: from before the store had any, or structures such as locks. */
  unchecked: number;
}

/** Compares the payloads in memory with their checksums. `repairs`: quarantines the damaged objects. @throws InvalidArgumentError without checksums */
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
  return new InvalidArgumentError("the store has no checksums of objects in memory", { store }, advice);
}

/** Quarantines the objects with damaged payloads. @throws CorruptError if there are any */
export function requirePayloads(segment: Segment): void {
  const { damaged } = checkPayloads(segment, true);
  if (damaged.length === 0) return;
  const what = damaged.length === 1 ? "the bytes of an object" : `the bytes of ${damaged.length} objects`;
  throw new CorruptError(`${what} changed in memory: ${listOf(damaged)}`, { store: segment.name }, damaged);
}

/** The first damaged objects, by name or ref. */
export function listOf(damaged: readonly DamagedObject[]): string {
  const shown = damaged
    .slice(0, SHOWN)
    .map(
      ({ ref, name, recovered }) =>
        `${name === undefined ? ref : JSON.stringify(name)}${recovered ? " (recovered)" : ""}`,
    );
  const rest = damaged.length - shown.length;
  return shown.join(", ") + (rest > 0 ? ` and ${rest} more` : "");
}
