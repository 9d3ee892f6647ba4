import { showValue } from "./arguments.ts";
import { InvalidArgumentError } from "./errors.ts";

/** Maximum edit distance at which a name still counts as a typo. */
const MAX_EDIT_DISTANCE = 2;

/** Longer names are truncated in the error message. */
const MAX_NAME_LENGTH = 80;

/** The number of positions for which `check` remembers the last name. */
const RECENT_NAMES = 8;

/** What other libraries call our options. All names are stems; see `stemOf`. */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  ttl: ["maxage", "expire", "expires", "expiresin", "expiry", "timetolive"],
  grace: ["stalewhilerevalidate", "swr"],
  signal: ["abortsignal"],
  directory: ["dir", "directories", "folder", "folders", "path"],
  capacity: ["size", "maxsize"],
  replace: ["overwrite"],
  retries: ["retry", "maxretries"],
  entry: ["key"],
  limit: ["max", "points"],
  window: ["duration", "interval"],
};

/** Advice for options that a function lacks, by their stems. */
type Hints = Readonly<Record<string, string>>;

/** How `check` treats a value. Those of options that are not booleans are checked where they are read. */
type Kind = 1 | "boolean";

/** One property per option. */
type Table<Options> = { [N in keyof Options & string]: NonNullable<Options[N]> extends boolean ? "boolean" : 1 };

/** The options of one function. */
export class OptionNames<Options extends object = object> {
  readonly #call: string;
  readonly #kinds: ReadonlyMap<string, Kind>;
  readonly #hints: Hints;
  /** The last name checked at each position. Most calls repeat them, and a comparison is cheaper than a lookup. */
  readonly #recentNames: string[];
  readonly #recentKinds: Kind[];

  /** @param table lists every option, so that the compiler reports a missing one */
  constructor(call: string, table: Table<Options>, hints: Hints = {}) {
    const entries = Object.entries<Kind>(table);
    this.#call = call;
    this.#kinds = new Map(entries);
    this.#hints = hints;
    this.#recentNames = new Array(RECENT_NAMES).fill(entries[0]?.[0]);
    this.#recentKinds = new Array(RECENT_NAMES).fill(entries[0]?.[1]);
  }

  /** Returns the options of another function, which accepts these and `more`. */
  extend<All extends Options>(
    call: string,
    more: Table<Omit<All, keyof Options>>,
    hints = this.#hints,
  ): OptionNames<All> {
    return new OptionNames<All>(call, { ...Object.fromEntries(this.#kinds), ...more } as object as Table<All>, hints);
  }

  /** Copies these options from those of a function that accepts more. */
  pick(options: Options): Options {
    const entries = Array.from(this.#kinds.keys(), name => [name, Reflect.get(options, name)]);
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  }

  /** @throws InvalidArgumentError for an unknown option, or a boolean one with a value of another type */
  check(options: object): void {
    const names = this.#recentNames;
    const kinds = this.#recentKinds;
    let position = 0;
    for (const name in options) {
      const kind = names[position] === name ? kinds[position] : this.#lookUp(name, position);
      position++;
      if (kind === 1) continue;
      const value = (options as Record<string, unknown>)[name];
      // An undefined value asks for nothing, whatever its name.
      if (value === undefined) continue;
      if (kind === undefined) this.#checkUnknown(options, name, value);
      else if (typeof value !== "boolean" && value !== null)
        throw new InvalidArgumentError(`${name} is ${showValue(value)}`, {}, "use true or false");
    }
  }

  #lookUp(name: string, position: number): Kind | undefined {
    const kind = this.#kinds.get(name);
    if (kind === undefined || position >= RECENT_NAMES) return kind;
    this.#recentNames[position] = name;
    this.#recentKinds[position] = kind;
    return kind;
  }

  #checkUnknown(options: object, name: string, value: unknown): void {
    // Neither a method, such as `abort` if an AbortController serves as `{ signal }`, nor what all objects inherit.
    if (!Object.hasOwn(options, name) && (typeof value === "function" || name in Object.prototype)) return;
    const shown = name.length > MAX_NAME_LENGTH ? `${name.slice(0, MAX_NAME_LENGTH)}…` : name;
    throw new InvalidArgumentError(`${this.#call} has no option ${JSON.stringify(shown)}`, {}, this.#adviceFor(shown));
  }

  #adviceFor(name: string): string {
    const stem = stemOf(name);
    if (Object.hasOwn(this.#hints, stem)) return this.#hints[stem]!;
    const names = [...this.#kinds.keys()];
    const meant = meantName(name, names);
    return meant === undefined ? `The options are ${names.join(", ")}.` : `Did you mean "${meant}"?`;
  }
}

/** Returns the one of `names` that `name` is another spelling, a synonym or a typo of. */
export function meantName(name: string, names: readonly string[]): string | undefined {
  const stem = stemOf(name);
  return names.find(known => stemOf(known) === stem) ?? names.find(known => isTypo(stem, stemOf(known)));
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
