/** Maximum edit distance at which a name still counts as a typo. */
const MAX_EDIT_DISTANCE = 2;

/** Each function warns about at most this many options, in case a program passes data as options. */
export const MAX_WARNINGS = 256;

/** Longer names are truncated, both in the warning and in memory. */
const MAX_NAME_LENGTH = 80;

/** The number of positions for which `check` remembers the last name. */
const RECENT_NAMES = 8;

/** What other libraries call our options. All names are stems; see `stemOf`. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  ttl: ["maxage", "expire", "expires", "expiresin", "expiry", "timetolive"],
  grace: ["stalewhilerevalidate", "swr"],
  signal: ["abortsignal"],
  directory: ["dir", "folder", "path"],
  capacity: ["size", "maxsize"],
  replace: ["overwrite"],
  retries: ["retry", "maxretries"],
  limit: ["max", "points"],
  window: ["duration", "interval"],
};

/** Advice for options that a function lacks, by their stems. */
type Hints = Readonly<Record<string, string>>;

/** One property per option. `"or Ms"` also accepts the deprecated name of a duration, which advice never suggests. */
type Table<Name> = { [N in Exclude<Name & string, `${string}Ms`>]: `${N}Ms` extends Name ? "or Ms" : 1 };

/** The options of one function. Warns once about each unknown option; throwing would break existing callers. */
export class OptionNames<Options extends object = object> {
  readonly #call: string;
  readonly #table: object;
  readonly #names: ReadonlySet<string>;
  readonly #hints: Hints;
  readonly #warned = new Set<string>();
  /** The last name checked at each position. Most calls repeat them, and a comparison is cheaper than a lookup. */
  readonly #recent: string[];

  /** @param table lists every option, so that the compiler reports a missing one */
  constructor(call: string, table: Table<keyof Options>, hints: Hints = {}) {
    const list = Object.entries(table).flatMap(([name, kind]) => (kind === 1 ? name : [name, `${name}Ms`]));
    this.#call = call;
    this.#table = table;
    this.#names = new Set(list);
    this.#hints = hints;
    this.#recent = new Array(RECENT_NAMES).fill(list[0]);
  }

  /** Returns the options of another function, which accepts these and `more`. */
  extend<All extends Options>(
    call: string,
    more: Table<Exclude<keyof All, keyof Options>>,
    hints = this.#hints,
  ): OptionNames<All> {
    return new OptionNames<All>(call, { ...this.#table, ...more } as object as Table<keyof All>, hints);
  }

  /** Copies the known options, so that passing them on causes no second warning about the others. */
  pick(options: Options): Options {
    return Object.fromEntries(Object.entries(options).filter(([name]) => this.#names.has(name))) as Options;
  }

  check(options: object): void {
    const recent = this.#recent;
    let position = 0;
    for (const name in options) {
      if (position >= RECENT_NAMES || name !== recent[position]) this.#checkName(options, name, position);
      position++;
    }
  }

  /** Emits a warning, at most once per option. */
  warnOnce(name: string, text: () => string): void {
    if (this.#warned.has(name) || this.#warned.size >= MAX_WARNINGS) return;
    this.#warned.add(name);
    const isLast = this.#warned.size === MAX_WARNINGS;
    process.emitWarning(text() + (isLast ? " Further unknown options are not reported." : ""), "PlasmidWarning");
  }

  #checkName(options: object, name: string, position: number): void {
    if (this.#names.has(name)) {
      if (position < RECENT_NAMES) this.#recent[position] = name;
    } else if (Object.hasOwn(options, name)) {
      // Inherited properties are not reported, such as `abort` if an AbortController serves as `{ signal }`.
      this.#warnUnknown(name.length > MAX_NAME_LENGTH ? `${name.slice(0, MAX_NAME_LENGTH)}…` : name);
    }
  }

  #warnUnknown(name: string): void {
    this.warnOnce(name, () => `${this.#call} has no option ${JSON.stringify(name)}. ${this.#adviceFor(name)}`);
  }

  #adviceFor(name: string): string {
    const stem = stemOf(name);
    if (Object.hasOwn(this.#hints, stem)) return this.#hints[stem]!;
    const names = Object.keys(this.#table);
    const meant = names.find(known => stemOf(known) === stem) ?? names.find(known => isTypo(stem, stemOf(known)));
    return meant === undefined ? `It is ignored; the options are ${names.join(", ")}.` : `Did you mean "${meant}"?`;
  }
}

/** Reduces equivalent names to one form, without case, separators or a unit: `ttlMs`, `TTL` and `max_age` to `ttl`. */
function stemOf(name: string): string {
  const bare = name.replace(/(?<=.)(Ms|_ms|Millis|Milliseconds|Secs?|Seconds)$/, "");
  const stem = bare.toLowerCase().replace(/[-_]/g, "");
  return Object.keys(SYNONYMS).find(ours => SYNONYMS[ours]!.includes(stem)) ?? stem;
}

export function isTypo(name: string, known: string): boolean {
  if (Math.abs(name.length - known.length) > MAX_EDIT_DISTANCE) return false;
  return editDistance(name, known) <= Math.min(MAX_EDIT_DISTANCE, known.length / 3);
}

/** Counts the insertions, deletions, substitutions and adjacent swaps that turn `a` into `b`. */
export function editDistance(a: string, b: string, swapCost = 1): number {
  const rows: number[][] = [Array.from({ length: b.length + 1 }, (_, j) => j)];
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const isSame = a[i - 1] === b[j - 1];
      row[j] = Math.min(rows[i - 1]![j]! + 1, row[j - 1]! + 1, rows[i - 1]![j - 1]! + (isSame ? 0 : 1));
      const isSwapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      if (isSwapped) row[j] = Math.min(row[j]!, rows[i - 2]![j - 2]! + swapCost);
    }
    rows.push(row);
  }
  return rows[a.length]![b.length]!;
}
