/** Formats nanoseconds in a readable unit. */
export function nsText(ns: number): string {
  if (ns < 1e3) return `${threeDigits(ns)} ns`;
  if (ns < 1e6) return `${threeDigits(ns / 1e3)} µs`;
  return ns < 1e9 ? `${threeDigits(ns / 1e6)} ms` : `${threeDigits(ns / 1e9)} s`;
}

/** Formats a number with three significant digits. */
export function threeDigits(value: number): string {
  return Math.abs(value) >= 1000
    ? Number(value.toPrecision(3)).toLocaleString("en")
    : String(Number(value.toPrecision(3)));
}

/** Formats a fraction as a signed percentage: `+3.1%`. */
export function percentText(fraction: number): string {
  return `${fraction < 0 ? "−" : "+"}${Math.abs(fraction * 100).toFixed(1)}%`;
}
