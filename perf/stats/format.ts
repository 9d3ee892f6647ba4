import type { Sample } from "./sample.ts";

/** Formats a sample as `median unit (low..high)`. */
export function textOf(sample: Sample, unit = ""): string {
  // A missing median is NaN, or null after a round trip through JSON.
  if (!Number.isFinite(sample.median)) return "-";
  const spread = sample.count > 1 ? ` (${formatNumber(sample.low)}..${formatNumber(sample.high)})` : "";
  const parted = unit.startsWith("/") || unit === "" ? unit : ` ${unit}`;
  return `${formatNumber(sample.median)}${parted}${spread}`;
}

/** Formats a number with three significant digits and separated thousands. */
export function formatNumber(value: number): string {
  if (!Number.isFinite(value)) return String(value);
  const digits = value === 0 ? 0 : Math.max(0, 2 - Math.floor(Math.log10(Math.abs(value))));
  const rounded = Math.abs(value) >= 1000 ? Number(value.toPrecision(3)) : value;
  return rounded.toLocaleString("en", { minimumFractionDigits: digits, maximumFractionDigits: digits });
}

/** Formats nanoseconds in a suitable unit. */
export function timeText(ns: number): string {
  if (ns < 1e3) return `${formatNumber(ns)} ns`;
  if (ns < 1e6) return `${formatNumber(ns / 1e3)} µs`;
  return ns < 1e9 ? `${formatNumber(ns / 1e6)} ms` : `${formatNumber(ns / 1e9)} s`;
}
