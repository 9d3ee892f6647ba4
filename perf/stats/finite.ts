/** @throws RangeError naming `context` and the first value that is not finite */
export function assertFinite(values: readonly number[], context: string): void {
  const at = values.findIndex(value => !Number.isFinite(value));
  if (at >= 0) throw new RangeError(`${context}: value ${at} of ${values.length} is ${values[at]}`);
}
