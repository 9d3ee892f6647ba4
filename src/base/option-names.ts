/** So many calls are checked; later on, one of so many. Looking at the names takes a few percent of a small put. */
const CHECKED = 64;

/** A name with more wrong characters is no typing error. */
const MOST_WRONG = 2;

/** The options of a call. It warns of a misspelt one, once. An error would break programs that pass more than the call reads. */
export class OptionNames<Options extends object = object> {
  readonly #call: string;
  readonly #names: ReadonlySet<string>;
  readonly #warned = new Set<string>();
  readonly #checked: number;
  #calls = 0;

  /** `names` has a property for each option, so that the compiler finds a missing one. The first calls, `checked` in number, are all checked. */
  constructor(call: string, names: Record<keyof Options, 1>, checked = CHECKED) {
    this.#call = call;
    this.#checked = checked;
    this.#names = new Set(Object.keys(names));
  }

  check(options: object): void {
    if (this.#calls++ >= this.#checked && this.#calls % CHECKED !== 0) return;
    for (const name in options) if (!this.#names.has(name)) this.#warn(name);
  }

  /** Warns of a wrong use of the option, unless it has warned of that option. */
  warnOnce(name: string, text: string): void {
    if (this.#warned.has(name)) return;
    this.#warned.add(name);
    process.emitWarning(text, "PlasmidWarning");
  }

  #warn(name: string): void {
    const meant = [...this.#names].find(known => isMisspelt(name, known));
    if (meant !== undefined) this.warnOnce(name, `${this.#call} has no option "${name}". Did you mean "${meant}"?`);
  }
}

/** A time without its unit counts, however short its name is. */
function isMisspelt(name: string, known: string): boolean {
  return known === `${name}Ms` || differences(name, known) <= Math.min(MOST_WRONG, known.length / 3);
}

/** The number of characters to insert, remove, replace or swap between two texts. */
function differences(a: string, b: string): number {
  if (Math.abs(a.length - b.length) > MOST_WRONG) return Infinity;
  const rows: number[][] = [Array.from({ length: b.length + 1 }, (_, j) => j)];
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const isSame = a[i - 1] === b[j - 1];
      row[j] = Math.min(rows[i - 1]![j]! + 1, row[j - 1]! + 1, rows[i - 1]![j - 1]! + (isSame ? 0 : 1));
      const isSwapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      if (isSwapped) row[j] = Math.min(row[j]!, rows[i - 2]![j - 2]! + 1);
    }
    rows.push(row);
  }
  return rows[a.length]![b.length]!;
}
