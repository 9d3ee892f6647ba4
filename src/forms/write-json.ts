const { rawJSON } = JSON as unknown as { rawJSON(text: string): unknown };

/** The text of a value that `isJson` accepts. Unlike `JSON.stringify`, it keeps the sign of -0. @throws RangeError if it is too deep or long */
export function writeJson(value: unknown): string {
  if (!hasNegativeZero(value)) return JSON.stringify(value);
  // Python reads -0 as the integer 0.
  return JSON.stringify(value, (_, part) => (Object.is(part, -0) ? rawJSON("-0.0") : part));
}

function hasNegativeZero(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return Object.is(value, -0);
  return (Array.isArray(value) ? value : Object.values(value)).some(hasNegativeZero);
}
