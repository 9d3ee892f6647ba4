// What the lower layers may ask of an encoder or decoder. `Encoder` and `Decoder` satisfy these interfaces.

import type { AutomaticNames } from "./automatic/names.ts";
import type { Callable, Name } from "./classes/callable.ts";
import type { ReaderOptions } from "./classes/resolver.ts";
import type { BackReferenceReader } from "./tables/back-reference-reader.ts";
import type { BackReferenceWriter } from "./tables/back-reference-writer.ts";
import type { Destination } from "./wire/parts.ts";

/** The encoder options that affect which type is chosen for an object. */
export interface TypeOptions {
  readonly code: boolean;
  readonly plainErrors: boolean;
  readonly automatic: AutomaticNames;
  /** Whether a plain error gets a hint with the automatic name of its class. */
  readonly hintsClasses: boolean;
  /** Null during the first attempt at a message. */
  readonly repairs: Repairs | null;
}

/** What the encoder changes in a value that it could not encode as it is. */
export interface Repairs {
  /** The keys of the non-enumerable properties to omit, by the object that owns them. */
  readonly omitted: ReadonlyMap<object, ReadonlySet<unknown>>;
  /** The copies to write in place of errors of unregistered classes. */
  readonly copies: ReadonlyMap<object, object>;
}

/** State that an extension type keeps while one message is encoded. */
export interface MessageState {
  /** If true after the first pass, the output is discarded and the value is written once more with the same state. */
  readonly needsSecondPass: boolean;
}

/** The encoder interface available to extension types. */
export interface EncodeContext extends BackReferenceWriter, TypeOptions {
  readonly acceptReferences: boolean;
  readonly errorStacks: boolean;
  /** Whether a plain error without a name of its own gets that of its class. */
  readonly namesErrors: boolean;
  /** Receives the SharedArrayBuffers; null if they are not allowed. */
  readonly shared: SharedArrayBuffer[] | null;
  /** Replaces the usual advice on how to encode a function or a Blob. */
  readonly advice?: { readonly code: string; readonly blob: string };
  /** Data that the caller supplies to an extension type, such as the bytes of Blobs. It can outlive the message. */
  readonly attachment: object | null;
  /** The store that the message is for, if any. */
  readonly destination: Destination | null;
  /** Returns the current message's instance of `type`, creating it on first use. */
  stateOf<T extends MessageState>(type: new () => T): T;
  /** Encodes a value in a message of its own. Returns a function that decodes it, or null if it can't be encoded. */
  roundTrip(value: object): (() => unknown) | null;
}

/** An encoder that can write nested values. Each method returns the position after its output. */
export interface ValueEncoder extends EncodeContext {
  /** Number of objects whose data for a reducer or serializer is being written. */
  readonly openCustom: number;
  /** Notified of each back reference, once the message has packed rows. */
  openRows: { noteReference(number: number, openCustom: number): void } | null;
  write(value: unknown, p: number, depth: number): number;
  writeList(values: readonly unknown[], count: number, p: number, depth: number): number;
}

/** Lists the values to compare for a decoded function and one of this process. Returns null if they differ anyway. */
export type FunctionLister = (copy: Callable, own: Callable) => [unknown[], unknown[]] | null;

/** The decoder interface available to extension types. */
export interface DecodeContext extends BackReferenceReader {
  /** Whether source text in the message may be evaluated. */
  readonly code: boolean;
  /** The `DecoderOptions`, for objects that decode parts later. */
  readonly options: ReaderOptions | undefined;
  /** This process's exported classes and constants whose state is not the one in the message. */
  readonly copied: readonly object[];
  /** Decodes the message again, with a class or constant added to `copied`. */
  restartWithCopyOf(own: object): never;
  /** Calls `check` once the whole message has been read. */
  atEnd(check: () => void): void;
  /** Whether the decoded parts of a class equal those of this process. */
  isSame(decoded: object, existing: object, listFunctions: FunctionLister): boolean;
  /** Fails if an object that is restored without its constructor lacks private members. */
  checkRestoredClass(type: unknown): void;
  readKey(): string | null;
  readExtSize(lead: number): number;
  /** Creates the object of a `Composite`. */
  create(type: object, fields: readonly unknown[], slot: number, at: number): object;
  resolve(name: Name, at: number): unknown;
  /** Whether the message may call a class or function that it has named. */
  mayCall(value: object): boolean;
  sharedBuffer(index: number, at: number): SharedArrayBuffer;
}

/** A decoder that can read nested values. */
export interface ValueDecoder extends DecodeContext {
  /** Maximum recursion depth. */
  readonly recursion: number;
  /** The shapes in `slots` have taken the first bytes of as many negative integers. Null in format 1. */
  readonly shapes: { readonly slots: readonly unknown[] } | null;
  read(depth: number): unknown;
  readList(depth: number): unknown[];
  failDepth(): never;
}
