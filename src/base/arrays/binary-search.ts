/** Returns the first index below `count` that satisfies `isBeyond`, or `count`. All later ones must satisfy it too. */
export function partitionPoint(count: number, isBeyond: (index: number) => boolean): number {
  let low = 0;
  for (let high = count; low < high;) {
    const middle = (low + high) >> 1;
    if (isBeyond(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
