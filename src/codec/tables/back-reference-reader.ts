import { RECORDS_EACH_STORE } from "../../runtime/collector/collector.ts";
import { viewRange } from "../buffers/typed-array.ts";
import { MAX_EXPANSION, STRING_NUMBERS } from "../wire/constants.ts";
import type { MessageFormat } from "../wire/header.ts";
import { Input } from "../wire/input.ts";
import type { DecodedViews } from "./decoded-views.ts";

/** Placeholder for an object that has a back-reference number but has not been created yet. */
const PENDING = Symbol("not made yet");
/** In `objects`, stands for the buffer of the preceding view, since reading `.buffer` allocates 300 bytes. */
const LAZY_BUFFER = Symbol("the buffer of the view before");

/** Up to this many elements, a loop clears a scratch array faster than `fill`. */
const MAX_LOOPED = 24;
/** A longer scratch array is always reused, because a new one would cost more than it saves. */
const MAX_REPLACED = 512;

/** Adds back references, repeated strings, out-of-band buffers and store refs to `Input`. */
export abstract class BackReferenceReader extends Input {
  /** @internal The format of the current message. */
  format: MessageFormat = 1;
  /** @internal If set, records the binary data that is decoded. */
  views: DecodedViews | null = null;
  /** Decoded objects by back-reference number; null if the message has no back references. */
  protected objects: unknown[] | null = null;
  /** The strings by number, in format 2. */
  private strings: string[] = [];
  private stringCount = 0;
  /** The total length of the strings that references have stood for. */
  private repeatedUnits = 0;
  protected buffers: ArrayLike<ArrayBufferLike | Uint8Array> | null = null;
  protected references: ArrayLike<unknown> | null = null;

  /** Whether the message contains back references. */
  get isGraph(): boolean {
    return this.objects !== null;
  }

  /** @internal Rejects `form`, which starts at the offset `at`, unless the header declares format 2. */
  needFormat2(form: string, at: number): void {
    if (this.format === 1) this.fail(`${form} in a message of format 1`, at);
  }

  protected releaseStrings(): void {
    this.strings = emptied(this.strings, this.stringCount, "");
    this.stringCount = this.repeatedUnits = 0;
  }

  /** Assigns the next number to a string that is a value. */
  protected trackString(text: string): string {
    if (this.format === 2) this.strings[this.stringCount++ & (STRING_NUMBERS - 1)] = text;
    return text;
  }

  /** Returns the string that a reference at `start` stands for. */
  protected repeatedString(number: number, start: number): string {
    const count = Math.min(this.stringCount, STRING_NUMBERS);
    if (number >= count) {
      this.needFormat2("a repeated string", start);
      this.fail(`refers to string ${number}, but only ${count} exist`, start);
    }
    const text = this.strings[number]!;
    this.repeatedUnits += text.length;
    if (this.repeatedUnits > (this.end - this.start) * MAX_EXPANSION) {
      this.fail(`repeated strings exceed ${MAX_EXPANSION} times the message size`, start);
    }
    return text;
  }

  /** Assigns the next back-reference number to `object`. */
  track<T>(object: T): T {
    if (this.objects !== null) this.objects.push(object);
    return object;
  }

  trackAll(objects: readonly object[]): void {
    if (this.objects === null) return;
    for (const object of objects) this.objects.push(object);
  }

  /** Assigns two back-reference numbers to a view that was copied from the message: its own, then its buffer's. */
  trackView(view: ArrayBufferView): void {
    if (this.objects !== null) this.objects.push(view, LAZY_BUFFER);
    this.noteArray(view);
  }

  /** @internal Records an array or buffer of the value in `views`. */
  noteArray<T extends ArrayBufferView | ArrayBuffer>(array: T): T {
    if (this.views !== null) this.views.arrays.push(array);
    return array;
  }

  /** Reserves a back-reference number for an object that can't be created yet; -1 if the message uses none. */
  reserve(): number {
    return this.objects === null ? -1 : this.objects.push(PENDING) - 1;
  }

  /** Stores the object under the back-reference number that `reserve` returned. */
  settle(slot: number, object: unknown): void {
    if (this.objects !== null) this.objects[slot] = object;
  }

  /** @internal Returns an object that was just read, and those that were read for it. Null without back references. */
  objectsFrom(object: object): Set<unknown> | null {
    return this.objects && new Set(this.objects.slice(this.objects.lastIndexOf(object)));
  }

  /** @internal Lets later back references to an object that was just read yield another. */
  replace(object: object, replacement: object): void {
    const slot = this.objects?.lastIndexOf(object) ?? -1;
    if (slot >= 0) this.settle(slot, replacement);
  }

  /** @internal */
  readIndex(size: number): number {
    if (size === 1) return this.readByte();
    if (size === 2) return this.readU16();
    if (size === 4) return this.readU32();
    return this.fail(`an index has 1, 2 or 4 bytes, not ${size}`);
  }

  /** @internal */
  readBackReference(size: number): unknown {
    const start = this.p;
    return this.objectOf(this.readIndex(size), start);
  }

  /** @internal Resolves a back-reference number. `start` is the byte offset to report in errors. */
  objectOf(number: number, start: number): unknown {
    if (this.objects === null) return this.fail("a back reference in a message without a graph header", start);
    if (number >= this.objects.length) {
      this.fail(`refers to object ${number}, but only ${this.objects.length} came before`, start);
    }
    const object = this.objects[number];
    if (object === LAZY_BUFFER) return viewRange(this.objects[number - 1] as ArrayBufferView).buffer;
    if (object === PENDING) this.fail(`refers to object ${number}, which is not complete`, start);
    return object;
  }

  /** @internal */
  readReference(size: number): unknown {
    const start = this.p;
    const index = this.readIndex(size);
    const references = this.references;
    if (references !== null && index < references.length) return references[index];
    return this.fail(
      `reference ${index} is not among the ${references?.length ?? 0} given; read it through a store`,
      start,
    );
  }

  /** @internal Reads an out-of-band buffer index and returns the caller's buffer. */
  readOutOfBand(size: number): ArrayBuffer | BufferSlice {
    const start = this.p;
    const index = this.readIndex(size);
    const { buffers } = this;
    const buffer = buffers !== null && index < buffers.length ? buffers[index] : undefined;
    if (buffer === undefined) {
      return this.fail(`buffer ${index} is not among the ${buffers?.length ?? 0} given in \`buffers\``, start);
    }
    if (!ArrayBuffer.isView(buffer)) return this.track(buffer as ArrayBuffer);
    if (buffer.byteLength === buffer.buffer.byteLength) return this.track(buffer.buffer as ArrayBuffer);
    return this.track(new BufferSlice(buffer));
  }
}

/**
 * Returns a scratch array for the next message, after this one has used `count` elements. If the engine records each
 * store into an old array, a new one is faster.
 */
export function emptied<T>(array: T[], count: number, filler: T): T[] {
  if (count > (RECORDS_EACH_STORE ? MAX_REPLACED : MAX_LOOPED)) return array.fill(filler, 0, count);
  if (count > MAX_LOOPED) return new Array<T>(2 * count).fill(filler, 0, 1);
  for (let i = 0; i < count; i++) array[i] = filler;
  return array;
}

/** An out-of-band buffer that is a slice of a larger ArrayBuffer, so that only views can be decoded from it. */
export class BufferSlice {
  constructor(readonly bytes: Uint8Array) {}

  get byteLength(): number {
    return this.bytes.byteLength;
  }
}
