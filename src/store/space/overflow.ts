import { attempt } from "../../base/attempt.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import { warn } from "../../base/warnings.ts";
import { Code, OverflowState } from "../../native/code.ts";
import { isFull } from "../../native/failure.ts";
import type { Segment } from "../../native/segment.ts";
import { now } from "../../runtime/time/clock.ts";
import { statsOf } from "../admin/stats.ts";
import { OVERFLOW_DELAY_MS } from "../timeouts.ts";
import { chooseDirectory, isSharedByAll, limitOf, othersOf, placeOf } from "./overflow-place.ts";

const MIB = 2 ** 20;
/** A store has few files, so a smaller object takes the space of earlier results, many of which share one. */
const MIN_OWN_FILE_BYTES = MIB / 4;
const FAILURES: readonly number[] = [Code.SPILL, Code.SPILL_LIMIT, Code.STORE_FULL, Code.TABLE_FULL, Code.NO_SPACE];

const isRefusal = (code: number): boolean => code === Code.SPILL || code === Code.SPILL_LIMIT;

/** Where the next file goes: `used` of `limit` bytes are taken. */
interface Room {
  readonly directory: string;
  readonly limit: number;
  readonly used: number;
}

/** Gives a call's arguments or result a file of their own if the store has no space for them. */
export class Overflow {
  readonly #segment: Segment;
  #refusedAt = -Infinity;
  /** Set from the first overflow of the store until it has warned. `promised` counts pending results. */
  #created: { directory: string; promised: number } | undefined;
  /** Why a write last failed to overflow, as a sentence for its error. */
  #refusal = { text: "", at: -Infinity };
  /** Whether the last write would succeed if other files were released. */
  awaitsFiles = false;
  /** By how much that write exceeded the limit. */
  #excessBytes = 0;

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
    const displace = (onDisk: boolean) => {
      const moved = core.plasmid_overflow_results(at, onDisk ? 0 : bytes);
      return moved > 0 ? create(onDisk) : onDisk && isRefusal(moved) ? moved : Code.STORE_FULL;
    };
    this.awaitsFiles = false;
    const room = this.#prepare();
    let code: number = room === undefined ? Code.SPILL : Code.STORE_FULL;
    if (code === Code.STORE_FULL && bytes < MIN_OWN_FILE_BYTES) code = displace(false);
    if (code === Code.STORE_FULL) code = create(true);
    // Even an object in a file needs a few bytes of the heap.
    if (code === Code.STORE_FULL) code = displace(true);
    if (isRefusal(code)) {
      this.#refusedAt = now();
      if (typeof room === "object") this.#refuseIn(room, code, bytes);
    }
    return FAILURES.includes(code) ? undefined : code;
  }

  /** Whether the last write would fit without the files of freed objects, which last until their views are collected. */
  expectsRelease(): boolean {
    const { diskBytes, spilledBytes } = statsOf(this.#segment);
    return this.awaitsFiles && diskBytes - spilledBytes >= this.#excessBytes;
  }

  /** Adds the reason for a refusal to the error of a full store, for a write that began at `since`. */
  explain(error: unknown, since: number): unknown {
    if (this.#refusal.at < since || !isFull(error)) return error;
    const full = error as Error;
    // It follows the first sentence, because a store that is very full truncates the errors of tasks.
    const message = full.message.replace(/\.(?= |$)/, () => `. ${this.#refusal.text}`);
    full.stack = full.stack?.replace(full.message, () => message);
    full.message = message;
    return error;
  }

  /** Whether the store has overflowed to files that no process can find any more, as after a restart with a new /tmp. */
  hasLostFiles(): boolean {
    const { lostBytes, directory } = placeOf(this.#segment);
    return lostBytes > 0 && isSharedByAll(directory, othersOf(this.#segment));
  }

  #prepare(): Room | "spills" | undefined {
    const { core, at, spills } = this.#segment;
    if (spills) return "spills";
    // An in-process store has no files.
    if (core.host !== undefined) return undefined;
    const place = placeOf(this.#segment);
    this.#segment.checkLock(place.state);
    if (place.state !== OverflowState.UNPREPARED && place.state !== OverflowState.READY) return undefined;
    const others = othersOf(this.#segment);
    const { directory, obstacle } = chooseDirectory(place, others);
    if (obstacle !== undefined) return this.#refuse(directory, obstacle);
    const limit = limitOf(directory, place.bytes);
    const isShared = place.lostBytes > 0 && isSharedByAll(place.directory, others);
    const state = core.plasmid_overflow(at, Buffer.from(`${directory}\0`), limit + place.lostBytes, Number(isShared));
    if (this.#segment.checkLock(state) < 0) return this.#refuse(directory, `cannot be used: ${core.plasmid_detail()}`);
    if (state === OverflowState.UNPREPARED) this.#created = { directory, promised: place.promised };
    return state === OverflowState.OFF ? undefined : { directory, limit, used: place.bytes };
  }

  #refuseIn({ directory, limit, used }: Room, code: number, bytes: number): void {
    const detail = String(this.#segment.core.plasmid_detail());
    this.awaitsFiles = code === Code.SPILL_LIMIT && bytes < limit;
    this.#excessBytes = used + bytes - limit;
    const files = `${formatBytes(used)} of at most ${formatBytes(limit)} are in use`;
    const advice = "drop results sooner, or set TMPDIR to a directory with more free space";
    this.#refuse(
      directory,
      code === Code.SPILL ? `cannot be used: ${detail}` : `is at its limit (${detail}: ${files}); ${advice}`,
    );
  }

  #refuse(directory: string, cause: string): undefined {
    this.#refusal = { text: `Overflow was refused, because the directory ${directory} ${cause}.`, at: now() };
  }

  /** Call it after a write, in the context of its call, whose client gets the warning. Only the first has an effect. */
  warn(bytes: number): void {
    if (this.#created === undefined) return;
    const { directory, promised } = this.#created;
    this.#created = undefined;
    const { capacity = 0, used = 0 } = attempt(() => statsOf(this.#segment)) ?? {};
    // Each of the other calls may need as much, for its arguments and for its result.
    const needed = Math.max(capacity + bytes, used + 2 * bytes * promised);
    warn(
      "PLASMID_OVERFLOW",
      `The store "${this.#segment.name}" (${formatBytes(capacity)}) has no space for ${formatBytes(bytes)} of a call's ` +
        `arguments or result, so calls overflow to files in ${directory}, which is slower. A capacity of at least ` +
        `${formatBytes(2 ** Math.ceil(Math.log2(needed)))} would avoid this. Or make fewer ` +
        "calls at a time, and drop their results sooner.",
    );
  }
}
