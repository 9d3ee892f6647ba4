import { nameErrors } from "../../base/error-names.ts";
import { PlasmidError } from "../../base/errors.ts";
import { hideOwnFrames } from "../../base/package-root.ts";

/** The message of each error without its location. */
const reasons = new WeakMap<Error, string>();

/**
 * A value cannot be encoded. The message gives the path and type of the offending part, and how to fix it.
 *
 * @example `encode({ later: Promise.resolve(1) }); // throws an EncodeError`
 */
export class EncodeError extends PlasmidError {
  declare readonly code: "ERR_PLASMID_ENCODE";
  /** The path of the offending part: `$.workers[3].lock`. */
  readonly path: string;

  constructor(message: string, path: string, options?: ErrorOptions) {
    super("ERR_PLASMID_ENCODE", `${path}: ${message}`, options);
    reasons.set(this, message);
    this.path = path;
  }
}

/**
 * The bytes are not a valid message, or use a format version, type or class that this decoder does not know.
 *
 * @example `decode(Uint8Array.of(0xc1)); // throws a DecodeError`
 */
export class DecodeError extends PlasmidError {
  declare readonly code: "ERR_PLASMID_DECODE";
  /** The byte offset in the message at which decoding failed. */
  readonly offset: number;
  /** The path of the value being decoded at that offset: `$.rows[3]`. */
  readonly path: string;

  constructor(message: string, offset: number, path: string, options?: ErrorOptions) {
    super("ERR_PLASMID_DECODE", `${message} (byte ${offset}, at ${path})`, options);
    reasons.set(this, message);
    this.offset = offset;
    this.path = path;
  }
}

nameErrors({ EncodeError, DecodeError });

/** Runs `work` with `Error.stackTraceLimit` set to `limit`. */
export function withStackLimit<T>(limit: number, work: () => T): T {
  const { stackTraceLimit } = Error;
  // `Reflect.set` does not throw if the application has frozen `Error`.
  Reflect.set(Error, "stackTraceLimit", limit);
  try {
    return work();
  } finally {
    Reflect.set(Error, "stackTraceLimit", stackTraceLimit);
  }
}

/** Upper bound for this package's frames between the application's call and the start of a walk. */
const MAX_OWN_FRAMES = 30;

// Read once, because an application may replace the global.
const { captureStackTrace } = Error;

const recaptured = new WeakSet<Error>();

/**
 * Captures the stack of a codec error again, once the recursion over the value has unwound. The frames of that
 * recursion would otherwise displace all of the application's. Other errors are returned unchanged.
 */
export function withCallerStack(thrown: unknown): unknown {
  const error = thrown as Error;
  const limit = Error.stackTraceLimit;
  // If a getter has called the codec, its own call is the one to show.
  if (!reasons.has(error) || recaptured.has(error) || !(limit > 0)) return error;
  recaptured.add(error);
  withStackLimit(limit + MAX_OWN_FRAMES, () => captureStackTrace(error, withCallerStack));
  hideOwnFrames(error);
  return error;
}

/**
 * Replaces the prefix `from` of a codec error's path with `to`, to match how the caller names the value. Other errors
 * are returned unchanged.
 */
export function withPath(error: unknown, from: string, to: string): unknown {
  if (!(error instanceof EncodeError || error instanceof DecodeError) || !error.path.startsWith(from)) return error;
  const { path, cause } = error;
  const reason = reasons.get(error) ?? error.message;
  const moved = to + path.slice(from.length);
  const options = cause === undefined ? undefined : { cause };
  if (error instanceof EncodeError) return withCallerStack(new EncodeError(reason, moved, options));
  return withCallerStack(new DecodeError(reason, error.offset, moved, options));
}

/** Marks an error stored in place of a value, such as a task's failure. The decoder rethrows it without wrapping it. */
const STORED: unique symbol = Symbol("plasmid.stored");

/** Adds the mark as a non-enumerable property, so that it is not printed. */
export function storedError<E extends PlasmidError>(error: E): E {
  return Object.defineProperty(error, STORED, { value: true });
}

export function isStoredError(error: unknown): boolean {
  return error instanceof PlasmidError && STORED in error;
}
