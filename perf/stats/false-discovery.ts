/**
 * Adjusts p-values for multiple tests (Benjamini and Hochberg 1995), preserving their order. Among results with an
 * adjusted value of at most `q`, the expected fraction of false positives is `q`.
 */
export function falseDiscovery(ps: readonly number[]): number[] {
  const order = ps.map((_, i) => i).sort((a, b) => ps[b]! - ps[a]!);
  const adjusted = new Array<number>(ps.length);
  let smallest = 1;
  order.forEach((at, i) => {
    smallest = Math.min(smallest, (ps[at]! * ps.length) / (ps.length - i));
    adjusted[at] = smallest;
  });
  return adjusted;
}
