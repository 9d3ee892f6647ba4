// A layer turns one sequence of entries into the next: it removes those at `removed`, and then inserts its own at
// `positions`. Both lists are sorted. The *rank* of an unchanged entry is its index among the unchanged entries, and is
// the same in both sequences.

/** Counts the listed positions that are less than `position`. */
export function countBelow(listed: ArrayLike<number>, position: number): number {
  let low = 0;
  for (let high = listed.length; low < high;) {
    const middle = (low + high) >> 1;
    if (listed[middle]! >= position) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** Counts the listed positions that precede the unchanged entry with this rank. */
export function countBeforeRank(listed: Uint32Array, rank: number): number {
  let low = 0;
  for (let high = listed.length; low < high;) {
    const middle = (low + high) >> 1;
    if (listed[middle]! - middle > rank) high = middle;
    else low = middle + 1;
  }
  return low;
}

/**
 * Maps a position across a layer: to the newer version with `removed` and `positions`, or to the older one with the two
 * swapped. Returns -1 if the entry does not exist there.
 */
export function translate(position: number, from: Uint32Array, to: Uint32Array): number {
  const below = countBelow(from, position);
  if (from[below] === position) return -1;
  return position - below + countBeforeRank(to, position - below);
}

/** Yields `read(position)` for a range of positions. Like a Map's iterator, and unlike a generator, it survives `break`. */
export class PositionIterator<T> extends Iterator<T, undefined> {
  readonly #read: (position: number) => T;
  readonly #end: number;
  #position: number;

  constructor(read: (position: number) => T, start: number, end: number) {
    super();
    this.#read = read;
    this.#position = start;
    this.#end = end;
  }

  next(): IteratorResult<T, undefined> {
    if (this.#position >= this.#end) return { value: undefined, done: true };
    return { value: this.#read(this.#position++), done: false };
  }
}
