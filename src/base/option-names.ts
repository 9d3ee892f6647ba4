/** After the first calls, only one call in this many has its options checked, as a check slows a small put a little. */
const SAMPLE_INTERVAL = 64;

/** Maximum edit distance at which a name still counts as a typo. */
const MAX_EDIT_DISTANCE = 2;

/** Warns once about each misspelled option of a function. Throwing would break callers that pass extra properties. */
export class OptionNames<Options extends object = object> {
  readonly #call: string;
  readonly #names: ReadonlySet<string>;
  readonly #warned = new Set<string>();
  readonly #checked: number;
  #calls = 0;

  /**
   * @param names one property per option, so that the compiler reports a missing one
   * @param checked how many initial calls are checked before sampling starts
   */
  constructor(call: string, names: Record<keyof Options, 1>, checked = SAMPLE_INTERVAL) {
    this.#call = call;
    this.#checked = checked;
    this.#names = new Set(Object.keys(names));
  }

  check(options: object): void {
    if (this.#calls++ >= this.#checked && this.#calls % SAMPLE_INTERVAL !== 0) return;
    for (const name in options) if (!this.#names.has(name)) this.#warn(name);
  }

  /** Emits a warning, at most once per option. */
  warnOnce(name: string, text: string): void {
    if (this.#warned.has(name)) return;
    this.#warned.add(name);
    process.emitWarning(text, "PlasmidWarning");
  }

  #warn(name: string): void {
    const meant = [...this.#names].find(known => isMisspelled(name, known));
    if (meant !== undefined) this.warnOnce(name, `${this.#call} has no option "${name}". Did you mean "${meant}"?`);
  }
}

/** Whether `name` is probably a typo of the option `known`. A missing `Ms` suffix always counts as one. */
function isMisspelled(name: string, known: string): boolean {
  return known === `${name}Ms` || editDistance(name, known) <= Math.min(MAX_EDIT_DISTANCE, known.length / 3);
}

/** Counts the insertions, deletions, substitutions and adjacent swaps that turn `a` into `b`. */
function editDistance(a: string, b: string): number {
  if (Math.abs(a.length - b.length) > MAX_EDIT_DISTANCE) return Infinity;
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
