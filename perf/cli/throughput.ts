import type { Row } from "../run/row.ts";
import { formatNumber } from "../stats/format.ts";

const SECONDS: Readonly<Record<string, number>> = { ns: 1e-9, µs: 1e-6, ms: 1e-3, s: 1 };

/**
 * Formats a row's throughput: bytes per second if it has a size, otherwise calls per second. Empty for non-time units.
 */
export function throughputOf({ measured, unit, bytes }: Row): string {
  const { median } = measured;
  if (!(median > 0)) return "";
  if (unit.endsWith("/s")) return `${formatNumber(median)}${unit.startsWith("/") ? "" : " "}${unit}`;
  const second = SECONDS[unit];
  if (second === undefined) return "";
  const perSecond = 1 / (median * second);
  return bytes === undefined ? `${formatNumber(perSecond)}/s` : `${formatNumber((perSecond * bytes) / 1e9)} GB/s`;
}
