import { isCount, showValue } from "../arguments.ts";
import { InvalidArgumentError } from "../errors.ts";

const UNITS: Record<string, number> = {
  "": 1,
  b: 1,
  k: 1e3,
  m: 1e6,
  g: 1e9,
  t: 1e12,
  ki: 2 ** 10,
  mi: 2 ** 20,
  gi: 2 ** 30,
  ti: 2 ** 40,
};

/** A size in bytes, or a string such as `"64MiB"`, `"1.5GB"` or `"4096"`. */
export type Size = number | string;

/**
 * Converts a size to whole bytes.
 *
 * @param what the option name, for the error message
 * @throws InvalidArgumentError if it is malformed or negative.
 */
export function parseSize(size: Size, what?: string): number {
  const bytes = typeof size === "string" ? tryParseSize(size) : size;
  if (isCount(bytes)) return bytes;
  throw new InvalidArgumentError(
    `not a size: ${showValue(size)}`,
    {},
    `use a number of bytes or a string like "512MiB"${what === undefined ? "" : ` for ${what}`}`,
  );
}

/** Converts a string to bytes. Returns undefined if it is malformed. */
export function tryParseSize(text: string): number | undefined {
  const match = /^([0-9]+(?:\.[0-9]+)?)\s*([a-z]*)$/i.exec(text.trim());
  if (match === null) return undefined;
  // The "b" may be left out, as in "64Mi".
  const unit = UNITS[match[2]!.toLowerCase().replace(/(?<=.)b$/, "")];
  return unit === undefined ? undefined : Math.floor(Number(match[1]) * unit);
}
