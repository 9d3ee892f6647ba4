import { closeSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { TimeSlice } from "../../base/async/time-slice.ts";
import { attempt } from "../../base/attempt.ts";
import { decodeMessage, encodeToScratch } from "../../rpc/encoding.ts";
import { inNextTurn } from "../../runtime/time/clock.ts";
import type { ErrorLog } from "../settings.ts";
import { JOURNAL_SLICE_MS } from "../timeouts.ts";
import { isRecipe, type Recipe } from "./recipe.ts";

const FORMAT = "plasmid-lineage-1";
/** Each frame starts with the length and the CRC-32 of its body. */
const FRAME_HEADER_BYTES = 8;
const WRITE_BYTES = 256 << 10;
/** The file is rewritten when it exceeds twice the size of the lineage by this much. */
const SLACK_BYTES = 1 << 20;

/** The lineage that a journal mirrors. */
export interface Journaled {
  readonly size: number;
  readonly bytes: number;
  derivations(): Iterable<Recipe>;
}

/** Appends frames to a file, through a buffer. */
class FrameWriter {
  readonly #fd: number;
  readonly #buffer = Buffer.allocUnsafe(WRITE_BYTES);
  #buffered = 0;
  bytes = 0;

  constructor(path: string) {
    rmSync(path, { force: true });
    this.#fd = openSync(path, "wx", 0o600);
  }

  add(message: unknown): void {
    const body = encodeToScratch(message);
    const frameBytes = FRAME_HEADER_BYTES + body.length;
    if (this.#buffered + frameBytes > WRITE_BYTES) this.flush();
    this.#buffer.writeUInt32LE(body.length, this.#buffered);
    this.#buffered = this.#buffer.writeUInt32LE(Bun.hash.crc32(body), this.#buffered + 4);
    this.bytes += frameBytes;
    if (frameBytes > WRITE_BYTES) {
      this.flush();
      writeFileSync(this.#fd, body);
    } else {
      this.#buffer.set(body, this.#buffered);
      this.#buffered += body.length;
    }
  }

  flush(): void {
    writeFileSync(this.#fd, this.#buffer.subarray(0, this.#buffered));
    this.#buffered = 0;
  }

  close(): void {
    closeSync(this.#fd);
  }
}

/** Yields the messages of a file, up to the first frame that is incomplete or damaged. */
function* framesOf(file: Buffer): Generator<unknown, void> {
  for (let at = 0; at + FRAME_HEADER_BYTES <= file.length;) {
    const end = at + FRAME_HEADER_BYTES + file.readUInt32LE(at);
    const body = file.subarray(at + FRAME_HEADER_BYTES, end);
    if (end > file.length || Bun.hash.crc32(body) !== file.readUInt32LE(at + 4)) return;
    yield decodeMessage(Uint8Array.from(body));
    at = end;
  }
}

/**
 * Mirrors lineage in a file next to the store, for the store's next server. In the store itself, it would take space
 * from the tasks that it protects. The file exists only while there is lineage. See docs/internals/format.md.
 */
export class Journal {
  readonly #path: string;
  readonly #header: string;
  readonly #lineage: Journaled;
  readonly #log: ErrorLog;
  #file: FrameWriter | undefined;
  /** The file that is being written to replace `#file`. Changes go to both. */
  #next: FrameWriter | undefined;
  #isFlushDue = false;
  #hasFailed = false;

  /** `node` is the store's id, which tells its journal from that of an earlier store with the same name. */
  constructor(path: string, node: string, lineage: Journaled, log: ErrorLog) {
    this.#path = path;
    this.#header = `${FORMAT} ${node}`;
    this.#lineage = lineage;
    this.#log = log;
  }

  /** Returns the recipes that an earlier server left, oldest first. */
  read(): Iterable<Recipe> {
    const recipes = new Map<string, Recipe>();
    try {
      const frames = framesOf(readFileSync(this.#path));
      if (frames.next().value !== this.#header) return [];
      for (const frame of frames) {
        const recipe = isRecipe(frame) ? frame : undefined;
        // Any other frame is the id of a dropped recipe. One that was written twice takes the later position.
        recipes.delete(recipe?.results[0] ?? String(frame));
        if (recipe !== undefined) recipes.set(recipe.results[0]!, recipe);
      }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") this.#log("reading the lineage file failed", error);
    }
    return recipes.values();
  }

  /** Writes a recipe that has been added to the lineage, or has changed. */
  add(recipe: Recipe): void {
    if (this.#file === undefined && this.#next === undefined && !this.#hasFailed) void this.rewrite();
    else this.#append(recipe);
  }

  drop({ results }: Recipe): void {
    this.#append(results[0]);
  }

  /** Removes or compacts the file if that is due, and retries after an error. Call it periodically. */
  update(): void {
    if (this.#next !== undefined || (this.#file === undefined && !this.#hasFailed)) return;
    const { size, bytes } = this.#lineage;
    if (size === 0 || this.#file === undefined || this.#file.bytes > 2 * bytes + SLACK_BYTES) void this.rewrite();
  }

  /** Replaces the file with the current lineage. */
  async rewrite(): Promise<void> {
    if (this.#lineage.size === 0) return this.#remove();
    try {
      const next = new FrameWriter(`${this.#path}.new`);
      this.#next = next;
      next.add(this.#header);
      const slice = new TimeSlice(JOURNAL_SLICE_MS, 64);
      for (const recipe of this.#lineage.derivations()) {
        next.add(recipe);
        // Without a current file, changes during a pause would not survive a crash.
        if (this.#file !== undefined && slice.isOver()) await slice.yield();
        if (this.#next !== next) return;
      }
      next.flush();
      renameSync(`${this.#path}.new`, this.#path);
      this.#file?.close();
      [this.#file, this.#next, this.#hasFailed] = [next, undefined, false];
    } catch (error) {
      this.#fail(error);
    }
  }

  /** Leaves the file for the next server. */
  close(): void {
    this.#flush();
    if (this.#lineage.size === 0) this.#remove();
    else this.#closeFiles();
  }

  #append(message: unknown): void {
    if (this.#file === undefined) return;
    try {
      this.#file.add(message);
      this.#next?.add(message);
    } catch (error) {
      this.#fail(error);
    }
    if (!this.#isFlushDue) inNextTurn(() => this.#flush());
    this.#isFlushDue = true;
  }

  #flush(): void {
    this.#isFlushDue = false;
    try {
      this.#file?.flush();
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    if (!this.#hasFailed) this.#log("writing the lineage file failed, so lineage will not survive a restart", error);
    this.#closeFiles();
    this.#hasFailed = true;
  }

  #remove(): void {
    this.#closeFiles();
    this.#hasFailed = false;
    removeQuietly(this.#path);
  }

  #closeFiles(): void {
    this.#file?.close();
    this.#next?.close();
    this.#file = undefined;
    this.#next = undefined;
    removeQuietly(`${this.#path}.new`);
  }
}

function removeQuietly(path: string): void {
  // If this fails, the next server ignores or replaces the file.
  attempt(() => rmSync(path, { force: true }));
}
