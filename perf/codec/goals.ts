/** The goals for the speed-ups of encoding and decoding. */
export type Goals = readonly [encode?: number | undefined, decode?: number];

/** The goals that are still open against each competing serializer, by data set. */
export const GOALS: Readonly<Record<string, Readonly<Record<string, Goals>>>> = {
  msgpackr: {
    records: [2.5, 3],
    graph: [2.5],
    map: [undefined, 1.2],
    "ascii-strings": [undefined, 3],
    "unicode-strings": [2],
    manifests: [1.5],
    "table-rows": [2, 3],
  },
  "bun:jsc": {
    map: [undefined, 1.2],
    "ascii-strings": [undefined, 4],
    "unicode-strings": [undefined, 1.5],
    manifests: [1.5, 1.2],
    "table-rows": [undefined, 4],
  },
  JSON: {
    "small-object": [1],
    records: [2.5, 3],
    map: [1, 1.2],
    "ascii-strings": [0.8],
    "unicode-strings": [0.8, 3],
    manifests: [1, 1.2],
    "table-rows": [0.8],
  },
};

/** The required [encode, decode] speed-up on every data set from npm. */
export const NPM_GOALS: Readonly<Record<string, readonly [number, number]>> = {
  msgpackr: [1.5, 1.3],
  "bun:jsc": [1.3, 1.1],
  JSON: [0.5, 0.9],
};

/** The same with `identity: false`, over msgpackr with records. Neither of them tracks shared objects. */
export const TREE_GOALS: readonly [number, number] = [1.1, 1.1];

/** The required speed-up over JSON on the median data set from npm. */
export const JSON_MEDIAN_GOALS: readonly [number, number] = [1, 1.5];
