import { shown } from "./arguments.ts";
import { InvalidArgumentError } from "./errors.ts";

const UNITS: Record<string, number> = { ms: 1, s: 1000, m: 60_000, min: 60_000, h: 3_600_000, d: 86_400_000 };

/** Programs give the same few texts again and again, and reading one takes as long as a hit of a cache. */
const known = new Map<string, number>();
const MOST_KNOWN = 256;

/**
 * A number of milliseconds, or text: `"500ms"`, `"30s"`, `"1m"`, `"1.5h"`, `"7d"`. `Infinity` is no limit.
 *
 * @example `const ttl: Duration = "30s"; // as 30_000`
 */
export type Duration = number | string;

/**
 * The milliseconds of a duration.
 *
 * @param what the name of the option, for the error
 * @throws InvalidArgumentError if it is not a duration, or negative.
 */
export function parseDuration(duration: Duration, what: string): number {
  const ms = typeof duration === "string" ? msOf(duration) : duration;
  if (typeof ms === "number" && ms >= 0) return ms;
  throw new InvalidArgumentError(`${what} is ${shown(duration)}`, {}, 'give milliseconds, or text like "30s" or "5m"');
}

/** The milliseconds of a text from the command line, a file or a URL, where a number alone means seconds. Undefined: it is no time. */
export function parseTime(text: string): number | undefined {
  return msOf(/^[\d.\s]+$/.test(text) ? `${text}s` : text);
}

function msOf(text: string): number | undefined {
  let ms = known.get(text);
  if (ms !== undefined) return ms;
  ms = readMs(text);
  if (ms !== undefined && known.size < MOST_KNOWN) known.set(text, ms);
  return ms;
}

function readMs(text: string): number | undefined {
  const match = /^\s*([0-9]+(?:\.[0-9]+)?)\s*([a-z]+)\s*$/.exec(text);
  return match !== null && Object.hasOwn(UNITS, match[2]!) ? Number(match[1]) * UNITS[match[2]!]! : undefined;
}
