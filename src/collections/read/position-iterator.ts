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
