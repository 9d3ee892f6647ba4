import { showValue } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";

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

/**
 * A size in bytes, or a string such as `"64MiB"`, `"1.5GB"` or `"4096"`.
 *
 * @example `const size: Size = "1.5GiB"; // 1610612736 bytes`
 */
export type Size = number | string;

/** Converts a size to whole bytes. @throws InvalidArgumentError if it is malformed or negative. */
export function parseSize(size: Size): number {
  if (typeof size === "string") {
    const match = /^([0-9]+(?:\.[0-9]+)?)\s*([a-z]*)$/i.exec(size.trim());
    // The "b" may be left out, as in "64Mi".
    const unit = match === null ? undefined : UNITS[match[2]!.toLowerCase().replace(/(?<=.)b$/, "")];
    if (match !== null && unit !== undefined) return parseSize(Math.floor(Number(match[1]) * unit));
  } else if (typeof size === "number" && size >= 0 && Number.isSafeInteger(size)) {
    return size;
  }
  throw new InvalidArgumentError(
    `not a size: ${showValue(size)}`,
    {},
    'use a number of bytes or a string like "512MiB"',
  );
}
