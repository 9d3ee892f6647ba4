/** An Arrow value that has no exact JavaScript type, formatted both for display and as JSON. */
export class Scalar {
  constructor(
    readonly text: string,
    /** Undefined for a string that is not valid UTF-8. */
    readonly json: string | undefined,
  ) {}
}

/** The symbol of each time unit, indexed by Arrow's `TimeUnit` value. */
const UNITS = ["s", "ms", "us", "ns"];
const PER_SECOND = [1n, 1000n, 1_000_000n, 1_000_000_000n];
const NANOSECONDS = PER_SECOND.toReversed();

/** Decimals with a larger scale are shown in exponent notation. 76 is the digit count of Arrow's widest decimal. */
const MAX_PLAIN_SCALE = 76;

/** The length of 400 years in each time unit. The Gregorian calendar repeats with this period. */
const PER_CYCLE = PER_SECOND.map(count => 146_097n * 86_400n * count);

/** Formats a 64-bit integer as JSON, quoted if `JSON.parse` would round it. */
export function int64Json(value: bigint): string {
  return Number.isSafeInteger(Number(value)) ? String(value) : `"${value}"`;
}

export function decimalOf(unscaled: bigint, scale: number): Scalar {
  const text = decimalText(unscaled, scale);
  return new Scalar(text, text);
}

function decimalText(unscaled: bigint, scale: number): string {
  if (Math.abs(scale) > MAX_PLAIN_SCALE) return `${unscaled}e${-scale}`;
  if (scale <= 0) return String(unscaled * 10n ** BigInt(-scale));
  const digits = String(unscaled < 0n ? -unscaled : unscaled).padStart(scale + 1, "0");
  return `${unscaled < 0n ? "-" : ""}${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
}

/** Formats a timestamp. With a time zone it is UTC and ends in `Z`. Without one it is a wall-clock time. */
export function timestampOf(count: bigint, unit: number, hasZone: boolean): Scalar {
  const text = `${isoText(count, unit)}${hasZone ? "Z" : ""}`;
  return new Scalar(text, `"${text}"`);
}

/** Formats a date. Its JSON is midnight UTC of that day, as for a `Date`. */
export function dateOf(milliseconds: bigint): Scalar {
  const text = isoText(milliseconds, 1);
  return new Scalar(text.replace("T00:00:00.000", ""), `"${text}Z"`);
}

export function timeOf(count: bigint, unit: number): Scalar {
  const isInDay = count >= 0n && count < 86_400n * PER_SECOND[unit]!;
  return isInDay ? new Scalar(isoText(count, unit).split("T")[1]!, int64Json(count)) : durationOf(count, unit);
}

export function durationOf(count: bigint, unit: number): Scalar {
  return new Scalar(`${count} ${UNITS[unit]}`, int64Json(count));
}

/** Formats an interval. `counts` maps the name of each unit to its count. */
export function intervalOf(counts: Record<string, bigint>): Scalar {
  const text = Object.entries(counts).map(([unit, count]) => `${count} ${unit}`);
  const json = Object.values(counts).map(int64Json);
  return new Scalar(text.join(" "), json.length === 1 ? json[0]! : `[${json.join(",")}]`);
}

/** As `Date.toISOString` without the `Z`, but for any year, and with 6 or 9 fractional digits where 3 are not enough. */
function isoText(count: bigint, unit: number): string {
  const perCycle = PER_CYCLE[unit]!;
  // Reduce the time to within 400 years of 1970, which Date can represent. The year is corrected below.
  const rest = count % perCycle;
  const total = rest * NANOSECONDS[unit]!;
  const belowMs = (Number(total % 1_000_000n) + 1_000_000) % 1_000_000;
  const iso = new Date(Number((total - BigInt(belowMs)) / 1_000_000n)).toISOString();
  const more = belowMs === 0 ? "" : String(belowMs).padStart(6, "0").replace(/000$/, "");
  if (rest === count) return `${iso.slice(0, -1)}${more}`;
  const year = Number(iso.slice(0, 4)) + 400 * Number(count / perCycle);
  const yearText =
    year >= 0 && year <= 9999
      ? String(year).padStart(4, "0")
      : `${year < 0 ? "-" : "+"}${String(Math.abs(year)).padStart(6, "0")}`;
  return `${yearText}${iso.slice(4, -1)}${more}`;
}
