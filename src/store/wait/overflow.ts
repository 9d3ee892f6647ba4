import { statfsSync, statSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { memoryLimit } from "../../base/system/memory.ts";
import { isThisProcess, type ProcessId } from "../../base/system/process-id.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import { Code, OverflowState } from "../../native/code.ts";
import type { Segment } from "../../native/segment.ts";
import { now } from "../../runtime/time/clock.ts";
import { isInMemory, overflowDirectory } from "../admin/directory.ts";
import { holderRows } from "../admin/holders.ts";
import { statsOf } from "../admin/stats.ts";
import { OVERFLOW_DELAY_MS } from "../timeouts.ts";

const MIB = 2 ** 20;
/** A store has few files, so a smaller object takes the space of earlier results, many of which share one. */
const MIN_OWN_FILE_BYTES = MIB / 4;
const FAILURES: readonly number[] = [Code.SPILL, Code.SPILL_LIMIT, Code.STORE_FULL, Code.TABLE_FULL, Code.NO_SPACE];
const NO_DIRECTORY = new Uint8Array(1);

/** Gives a call's arguments or result a file of their own if the store has no space for them. */
export class Overflow {
  readonly #segment: Segment;
  /** Receives the number of results that are still pending. */
  readonly #promised = new Uint32Array(1);
  #refusedAt = -Infinity;
  /** Set from the time that this Store has created the directory until it has warned. */
  #created: string | undefined;

  constructor(segment: Segment) {
    this.#segment = segment;
  }

  /** Whether a write should overflow that began to wait at `since`, if the queue for space last moved at `movedAt`. */
  isDue(since: number, movedAt: number): boolean {
    const time = now();
    const { stalled, spilling } = OVERFLOW_DELAY_MS;
    if (time - this.#refusedAt < stalled) return false;
    if (this.#segment.spills) return time - since >= spilling;
    // Otherwise each write of a long stall would wait for a second of its own.
    return (
      this.#segment.core.plasmid_overflow_age(this.#segment.at) < stalled || time - Math.max(since, movedAt) >= stalled
    );
  }

  /**
   * Returns the code of `create`, which writes an item of `bytes`, with `ItemFlag.ON_DISK` or after earlier results have
   * been moved to disk. Returns undefined if neither is possible.
   */
  write(create: (onDisk: boolean) => number, bytes: number): number | undefined {
    const { core, at } = this.#segment;
    const displace = (onDisk: boolean) =>
      core.plasmid_overflow_results(at, onDisk ? 0 : bytes) > 0 ? create(onDisk) : Code.STORE_FULL;
    let code: number = this.#prepare() ? Code.STORE_FULL : Code.SPILL;
    if (code === Code.STORE_FULL && bytes < MIN_OWN_FILE_BYTES) code = displace(false);
    if (code === Code.STORE_FULL) code = create(true);
    // Even an object in a file needs a few bytes of the heap.
    if (code === Code.STORE_FULL) code = displace(true);
    if (code === Code.SPILL || code === Code.SPILL_LIMIT) this.#refusedAt = now();
    return FAILURES.includes(code) ? undefined : code;
  }

  #prepare(): boolean {
    const { core, at, spills } = this.#segment;
    if (spills) return true;
    // An in-process store has no files.
    if (core.host !== undefined) return false;
    const state = core.plasmid_overflow(at, NO_DIRECTORY, 0, this.#promised);
    if (state !== OverflowState.UNPREPARED && state !== OverflowState.READY) return false;
    const directory = overflowDirectory();
    const others = attempt(() => holderRows(this.#segment).filter(row => row.pid !== 0 && !isThisProcess(row)));
    if (!others?.every(other => mayShare(other, directory))) return false;
    if (state === OverflowState.READY) return true;
    const path = Buffer.from(`${directory}\0`);
    const prepared = core.plasmid_overflow(at, path, Math.floor(limitOf(directory) / MIB), this.#promised);
    if (prepared === OverflowState.FIRST) this.#created = directory;
    return prepared === OverflowState.FIRST || prepared === OverflowState.READY;
  }

  /** Call it after a write, in the context of its call, whose client gets the warning. Only the first has an effect. */
  warn(bytes: number): void {
    const directory = this.#created;
    if (directory === undefined) return;
    this.#created = undefined;
    const { capacity = 0, used = 0 } = attempt(() => statsOf(this.#segment)) ?? {};
    // Each of the other calls may need as much, for its arguments and for its result.
    const needed = Math.max(capacity + bytes, used + 2 * bytes * this.#promised[0]!);
    process.emitWarning(
      `The store "${this.#segment.name}" (${formatBytes(capacity)}) has no space for ${formatBytes(bytes)} of a call's ` +
        `arguments or result, so calls overflow to files in ${directory}, which is slower. A capacity of at least ` +
        `${formatBytes(2 ** Math.ceil(Math.log2(needed)))} would avoid this. Or make fewer ` +
        "calls at a time, and drop their results sooner.",
      "PlasmidWarning",
      "PLASMID_OVERFLOW",
    );
  }
}

/** Half of the free space, or 0 if the directory does not exist. Files in memory count toward a container's limit. */
function limitOf(directory: string): number {
  const { bavail = 0, bsize = 0 } = attempt(() => statfsSync(directory)) ?? {};
  return Math.min(bavail * bsize, isInMemory(directory) ? memoryLimit() / 2 : 2 ** 50) / 2;
}

/**
 * Whether another process can be expected to find the same directory at this path. One with a private /tmp could not read
 * the results. Another container's mounts cannot be inspected, so there the user must have chosen the directory.
 */
function mayShare({ pid, elsewhere }: ProcessId, directory: string): boolean {
  if (elsewhere) return Boolean(process.env.TMPDIR);
  const identify = (path: string) => {
    const info = attempt(() => statSync(path, { bigint: true }));
    return info && `${info.dev}:${info.ino}`;
  };
  const root = `/proc/${pid}/root`;
  return identify(root + directory) === identify(directory) || identify(`${root}/`) === undefined;
}
