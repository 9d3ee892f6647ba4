import { isRef, type ObjectRef } from "../../object/ref.ts";
import { startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { bytesHere } from "../protocol/arguments.ts";
import type { Packed } from "../protocol/map-items.ts";
import { MAP_CHUNK_FILL_MS } from "../timeouts.ts";
import { type Item, type MapCall, type MapJob, releaseInput } from "./map-call.ts";
import { ItemCapture } from "./map-capture.ts";
import type { CapturedItem, Source, Step } from "./map-source.ts";

const NO_REFS: readonly ObjectRef[] = [];

/** An item that waits for the rest of its chunk or batch. */
interface Waiting {
  readonly value: unknown;
  readonly captured: CapturedItem;
  readonly ack: Step["ack"];
}

/** Adds a call for these items to the map. `run` is called at once, unless the calls are `isSequential`. */
export type AddCall = (items: readonly Item[], run: (call: MapCall) => Promise<unknown>) => void;

/** Turns the items of a source into calls: one for each item, chunk or batch. */
export class MapFeeder {
  readonly capture: ItemCapture;
  /** Whether a chunk must finish before the next call is sent, because its rest may have to be sent again. */
  readonly isSequential: boolean;
  readonly #job: MapJob;
  readonly #source: Source;
  readonly #addCall: AddCall;
  readonly #chunk: number;
  #waiting: Waiting[] = [];
  /** The acknowledgements that the next batch owes. */
  readonly #acks: (() => void)[] = [];
  /** The batches that were sent, and still owe theirs. */
  #owingCount = 0;
  #count = 0;
  #hasWaited = false;
  #fillTimer: Timeout | undefined;

  constructor(job: MapJob, source: Source, freeBytes: number, addCall: AddCall) {
    const { pool, settings } = job;
    this.#job = job;
    this.#source = source;
    this.#addCall = addCall;
    const mayChunk = pool.allowsChunks && !pool.isGenerator && !settings.yieldsRefs && settings.batch === undefined;
    this.#chunk = mayChunk ? settings.chunk : 1;
    this.isSequential = this.#chunk > 1 && pool.isSequential;
    this.capture = new ItemCapture(pool, settings.batch ? "batch" : this.#chunk > 1 ? "chunk" : undefined, freeBytes);
  }

  add({ value, ack, captured }: Step): void {
    const { pool, settings } = this.#job;
    const index = this.#count;
    captured ??= this.capture.capture(value, index, !this.isSequential);
    if (captured !== undefined && (settings.batch !== undefined || captured.form === "packed")) {
      this.#count++;
      if (settings.batch !== undefined && ack !== undefined) this.#acks.push(ack);
      if (this.#waiting.push({ value, captured, ack }) >= (settings.batch ?? this.#chunk)) this.flush();
      return;
    }
    this.flush();
    this.#count++;
    const item = this.#itemOf(index, value, isRef(value) ? [value] : NO_REFS, ack, captured?.holds);
    if (captured?.form === "error") this.#addCall([item], call => call.fail(item, captured.error));
    else
      this.#addCall([item], call =>
        call.runOne(captured?.form === "list" ? captured.list : pool.listOf([value]), [value]),
      );
  }

  /** Call it before waiting for room, or for the source, which may itself be waiting for the items that were read. */
  beforeWait(isForSource: boolean): void {
    const source = this.#source;
    if (!this.#hasWaited && source.beforeWait !== undefined) {
      // Let the workers start on the calls so far, without waiting for a microtask.
      this.#job.pool.flush();
      source.beforeWait();
    }
    this.#hasWaited = true;
    if (this.#waiting.length === 0) return;
    if (this.#chunk > 1) this.#fillTimer ??= startTimeout(() => this.flush(), MAP_CHUNK_FILL_MS);
    // Only if nothing else can free the source, because these items are lost if the loop is then left.
    else if (isForSource && this.#owingCount === 0 && source.isStalled?.())
      for (const ack of this.#acks.splice(0)) ack();
  }

  /** Sends the items that wait. */
  flush(): void {
    const waiting = this.#takeWaiting();
    if (waiting.length === 0) return;
    const first = this.#count - waiting.length;
    if (this.#job.settings.batch === undefined) this.#sendChunk(waiting, first);
    else this.#sendBatch(waiting, first);
  }

  #sendChunk(waiting: readonly Waiting[], first: number): void {
    const items = waiting.map(({ value, ack }, i) => this.#itemOf(first + i, value, NO_REFS, ack));
    const packed = waiting.map(packedOf);
    this.#addCall(items, call => call.runChunk(packed));
  }

  /** Drops the items that wait, and one that has arrived too late. */
  drop(late?: Step): void {
    for (const { value, captured } of [...this.#takeWaiting(), ...(late ? [late] : [])]) {
      captured?.holds?.[Symbol.dispose]();
      if (this.#source.ownsRefs && isRef(value)) releaseInput(this.#job.pool, value);
    }
  }

  #takeWaiting(): Waiting[] {
    this.#fillTimer?.cancel();
    this.#fillTimer = undefined;
    return this.#waiting.length === 0 ? [] : this.#waiting.splice(0);
  }

  #sendBatch(waiting: readonly Waiting[], index: number): void {
    const values = waiting.map(({ value }) => value);
    const acks = this.#acks.splice(0);
    const holds = new DisposableStack();
    for (const { captured } of waiting) holds.use(captured.holds);
    if (acks.length > 0) this.#owingCount++;
    const ackAll = () => {
      this.#owingCount--;
      for (const ack of acks) ack();
    };
    const item = this.#itemOf(index, values, values.filter(isRef), acks.length > 0 ? ackAll : undefined, holds);
    const failed = waiting.map(({ captured }) => captured).find(captured => captured.form === "error");
    const list = () => this.#job.pool.listOf(waiting.map(packedOf), { isBatch: true });
    this.#addCall([item], call => (failed ? call.fail(item, failed.error) : call.runOne(list(), values)));
  }

  #itemOf(index: number, value: unknown, refs: readonly ObjectRef[], ack: Step["ack"], holds?: Disposable): Item {
    const { settings } = this.#job;
    if (this.#source.ownsRefs && refs.length > 0) holds = this.#owning(refs, holds);
    return { index, value: settings.onError && value, refs, ack, holds };
  }

  #owning(refs: readonly ObjectRef[], others: Disposable | undefined): Disposable {
    const { pool, window } = this.#job;
    const bytes = refs.reduce((sum, ref) => sum + bytesHere(pool.store, ref), 0);
    window.inputBytes += bytes;
    const holds = new DisposableStack();
    holds.defer(() => {
      window.inputBytes -= bytes;
      for (const ref of refs) releaseInput(pool, ref);
    });
    holds.use(others);
    return holds;
  }
}

function packedOf({ captured }: Waiting): Packed {
  return captured.form === "preserved" ? [captured.preserved.restore()] : (captured as { packed: Packed }).packed;
}
