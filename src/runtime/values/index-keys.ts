/** Whether `keys` (at least one) may include indexes, which are listed first. */
export function hasIndexes(keys: readonly string[]): boolean {
  const unit = keys[0]!.charCodeAt(0);
  return unit >= 0x30 && unit <= 0x39;
}
