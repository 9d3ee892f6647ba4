import { nameErrors } from "../../base/error-names.ts";
import { PlasmidError } from "../../base/errors.ts";

/**
 * A value cannot be encoded. The message names the member, its type and a solution.
 *
 * @example `encode({ later: Promise.resolve(1) }); // throws an EncodeError`
 */
export class EncodeError extends PlasmidError {
  /** The path of the member in the value: `$.workers[3].lock`. */
  readonly path: string;

  constructor(message: string, path: string, options?: ErrorOptions) {
    super("ERR_PLASMID_ENCODE", `${path}: ${message}`, options);
    this.path = path;
  }
}

/**
 * The bytes are not a valid message, or this decoder does not know their version, type or class.
 *
 * @example `decode(Uint8Array.of(0xc1)); // throws a DecodeError`
 */
export class DecodeError extends PlasmidError {
  /** The offset of the fault in the message, in bytes. */
  readonly offset: number;
  /** The path of the member that contains the fault: `$.rows[3]`. */
  readonly path: string;

  constructor(message: string, offset: number, path: string, options?: ErrorOptions) {
    super("ERR_PLASMID_DECODE", message + locationSuffix(offset, path), options);
    this.offset = offset;
    this.path = path;
  }
}

function locationSuffix(offset: number, path: string): string {
  return ` (byte ${offset}, at ${path})`;
}

nameErrors({ EncodeError, DecodeError });

/**
 * Returns the error with another start of its path, because a program knows the value at another place than the codec. Other errors stay as they
 * are.
 */
export function withPath(error: unknown, from: string, to: string): unknown {
  const isEncode = error instanceof EncodeError;
  if (!(isEncode || error instanceof DecodeError) || !error.path.startsWith(from)) return error;
  const { message, path, cause } = error;
  const moved = to + path.slice(from.length);
  const options = cause === undefined ? undefined : { cause };
  if (isEncode) return new EncodeError(message.slice(path.length + 2), moved, options);
  const { offset } = error as DecodeError;
  return new DecodeError(message.slice(0, -locationSuffix(offset, path).length), offset, moved, options);
}

/** Marks an error that a value stands for, such as the failure of a task. A decoder that reads such a value throws the error itself. */
const STORED: unique symbol = Symbol("plasmid.stored");

/** Returns the error. A printed error does not show the mark. */
export function storedError<E extends PlasmidError>(error: E): E {
  return Object.defineProperty(error, STORED, { value: true });
}

export function isStoredError(error: unknown): boolean {
  return error instanceof PlasmidError && STORED in error;
}
