/** The cache is cleared when it reaches this size. */
const KEPT = 256;
/** Longer key lists are not cached, because keys can be as large as a message. */
const KEPT_LENGTH = 4096;

/** Memoizes a function of a key list. */
export class Memoized<T, Context = void> {
  private readonly known = new Map<string, T>();

  constructor(private readonly make: (keys: readonly string[], context: Context) => T) {}

  readonly of = (keys: readonly string[], context: Context): T => {
    const name = JSON.stringify(keys);
    if (name.length > KEPT_LENGTH) return this.make(keys, context);
    const known = this.known.get(name);
    if (known !== undefined) return known;
    if (this.known.size >= KEPT) this.known.clear();
    const made = this.make(keys, context);
    this.known.set(name, made);
    return made;
  };
}
