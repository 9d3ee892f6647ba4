import { showValue } from "./arguments.ts";
import { InvalidArgumentError } from "./errors.ts";

const UNITS: Record<string, number> = { ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 };

/** Caches parsed durations, because callers pass the same few strings on hot paths. */
const parsed = new Map<string, number>();
const MAX_PARSED = 256;

/**
 * A number of milliseconds, or a string: `"500ms"`, `"30s"`, `"1m"`, `"1.5h"`, `"7d"`. `Infinity` means no limit.
 *
 * @example `const ttl: Duration = "30s"; // same as 30_000`
 */
export type Duration = number | string;

/**
 * Converts a duration to milliseconds.
 *
 * @param what the option name, for the error message
 * @throws InvalidArgumentError if the duration is malformed or negative.
 */
export function parseDuration(duration: Duration, what: string): number {
  const ms = typeof duration === "string" ? parseCached(duration) : duration;
  if (typeof ms === "number" && ms >= 0) return ms;
  throw new InvalidArgumentError(
    `${what} is ${showValue(duration)}`,
    {},
    'use milliseconds, or a string like "30s" or "5m"',
  );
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
  return match !== null && Object.hasOwn(UNITS, match[2]!) ? Number(match[1]) * UNITS[match[2]!]! : undefined;
}
