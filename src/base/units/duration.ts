import { isIntegerIn, showValue } from "../arguments.ts";
import { type FailureContext, InvalidArgumentError } from "../errors.ts";

const UNITS: Record<string, number> = { ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 };

const STRING_FORM = 'a string like "30s" or "5m"';

/** Caches parsed durations, because callers pass the same few strings on hot paths. */
const parsed = new Map<string, number>();
const MAX_PARSED = 256;

/** A number of milliseconds, or a string: `"500ms"`, `"30s"`, `"1m"`, `"1.5h"`, `"7d"`. `Infinity` means no limit. */
export type Duration = number | string;

/**
 * Converts a duration to milliseconds.
 *
 * @param what the option name, for the error message
 * @throws InvalidArgumentError if the duration is malformed or negative.
 */
export function parseDuration(duration: Duration, what: string): number {
  const ms = tryParseDuration(duration);
  if (ms !== undefined) return ms;
  throw new InvalidArgumentError(`${what} is ${showValue(duration)}`, {}, `use a number of ms, or ${STRING_FORM}`);
}

/** Like `parseDuration`, but returns undefined instead of throwing. */
export function tryParseDuration(duration: unknown): number | undefined {
  if (typeof duration === "number") return duration >= 0 ? duration : undefined;
  return typeof duration === "string" ? parseCached(duration) : undefined;
}

/**
 * Converts a duration to a whole number of milliseconds from `min` to `max`, inclusive. A string is rounded up.
 *
 * @throws InvalidArgumentError if it is malformed or out of range, or a number but not an integer.
 */
export function parseWholeMs(
  duration: Duration,
  what: string,
  min: number,
  max = Infinity,
  context?: FailureContext,
): number {
  const ms = typeof duration === "string" ? Math.ceil(parseCached(duration) ?? NaN) : duration;
  if (isIntegerIn(ms, min, max)) return ms;
  const range = max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`;
  const advice = `use an integer ${range} (milliseconds), or ${STRING_FORM}`;
  throw new InvalidArgumentError(`${what} is ${showValue(duration)}`, context, advice);
}

/** Like `parseWholeMs`, for the option `name`. Returns undefined if it is not set. */
export function wholeMsOption<Name extends string>(
  options: { readonly [Key in NoInfer<Name>]?: Duration },
  name: Name,
  min: number,
  max?: number,
  context?: FailureContext,
): number | undefined {
  const duration = options[name];
  return duration === undefined ? undefined : parseWholeMs(duration, name, min, max, context);
}

/** Parses a duration from a flag, file or URL into ms; a bare number means seconds. Returns undefined if invalid. */
export function parseTime(text: string): number | undefined {
  return parseCached(/^[\d.\s]+$/.test(text) ? `${text}s` : text);
}

function parseCached(text: string): number | undefined {
  let ms = parsed.get(text);
  if (ms !== undefined) return ms;
  ms = parseMs(text);
  if (ms !== undefined && parsed.size < MAX_PARSED) parsed.set(text, ms);
  return ms;
}

function parseMs(text: string): number | undefined {
  const match = /^\s*([0-9]+(?:\.[0-9]+)?)\s*([a-z]+)\s*$/.exec(text);
  if (match === null || !Object.hasOwn(UNITS, match[2]!)) return undefined;
  // Drops the rounding error of the product, so that "1.1s" is exactly 1100.
  return Number((Number(match[1]) * UNITS[match[2]!]!).toPrecision(15));
}
