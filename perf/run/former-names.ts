/** Commands and saved results may name the codec's data sets by these letters. */
const DATA_SETS: readonly (readonly [former: string, current: string])[] = [
  ["a", "small-object"],
  ["b", "records"],
  ["c", "graph"],
  ["d", "typed-arrays"],
  ["e", "map"],
  ["f", "doubles"],
  ["g1", "ascii-strings"],
  ["g2", "unicode-strings"],
  ["h", "manifests"],
  ["h2", "table-rows"],
];

const NAMES = ["codec", "encode", "decode"].flatMap(kind =>
  DATA_SETS.map(([former, current]) => ({ former: `${kind}:${former}`, current: `${kind}:${current}` })),
);

/** Translates the former name of a benchmark or probe. Any other name is returned unchanged. */
export function currentName(name: string): string {
  return NAMES.find(({ former }) => former === name)?.current ?? name;
}

/** The inverse of `currentName`. */
export function formerName(name: string): string {
  return NAMES.find(({ current }) => current === name)?.former ?? name;
}

/** Translates the keys of a saved table of benchmarks or probes. */
export function withCurrentKeys<T>(table: Readonly<Record<string, T>>): Record<string, T> {
  return Object.fromEntries(Object.entries(table).map(([name, value]) => [currentName(name), value]));
}
