/** The cache is cleared when it reaches this size. */
const MAX_ENTRIES = 256;
/** A key list is not cached if its JSON is longer than this, because keys can be as large as a message. */
const MAX_KEY_LENGTH = 4096;

/** Memoizes a function of a key list. */
export class Memoized<T, Context = void> {
  private readonly cached = new Map<string, T>();

  constructor(private readonly compute: (keys: readonly string[], context: Context) => T) {}

  readonly of = (keys: readonly string[], context: Context): T => {
    const name = JSON.stringify(keys);
    if (name.length > MAX_KEY_LENGTH) return this.compute(keys, context);
    const cached = this.cached.get(name);
    if (cached !== undefined) return cached;
    if (this.cached.size >= MAX_ENTRIES) this.cached.clear();
    const result = this.compute(keys, context);
    this.cached.set(name, result);
    return result;
  };
}
