/** Rounds to five significant digits, which exceeds the precision of the measurements. */
export function round(value: number): number {
  return Number(value.toPrecision(5));
}
