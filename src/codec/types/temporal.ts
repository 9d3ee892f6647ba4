import { accepts, findInChain, getterOf } from "../classes/intrinsics.ts";
import { type Builtin, type Composite, fixedFields } from "../extension.ts";
import * as c from "../wire/constants.ts";

/** The parts of a Temporal class used here. Some runtimes, and TypeScript's library, lack Temporal. */
interface TemporalClass {
  readonly prototype: object;
  new (...args: never[]): object;
  from(text: string): object;
}

interface Kind {
  readonly name: string;
  readonly type: TemporalClass;
  /** Tests for an instance by its internal slots. */
  holds(value: object): boolean;
  /** Serializes an instance losslessly. */
  write(value: object): string;
  /** Throws if the string is invalid. */
  read(text: string): object;
}

const UNITS = [
  "years",
  "months",
  "weeks",
  "days",
  "hours",
  "minutes",
  "seconds",
  "milliseconds",
  "microseconds",
  "nanoseconds",
];

/** The getter used as a brand check, by class. */
const BRANDS: Readonly<Record<string, string>> = {
  Instant: "epochMilliseconds",
  ZonedDateTime: "calendarId",
  PlainDate: "calendarId",
  PlainTime: "hour",
  PlainDateTime: "calendarId",
  PlainYearMonth: "calendarId",
  PlainMonthDay: "calendarId",
  Duration: "hours",
};

const kinds = new Map<string, Kind>();
const kindOfPrototype = new Map<object, Kind>();
const namespace = (globalThis as unknown as { Temporal?: Record<string, TemporalClass> }).Temporal;

for (const [name, brand] of Object.entries(BRANDS)) {
  const type = namespace?.[name];
  if (type === undefined) continue;
  const holds = (value: object) => accepts(getterOf(type.prototype, brand), value);
  const kind = { name, type, holds, ...convertersOf(name, type) };
  kinds.set(name, kind);
  kindOfPrototype.set(type.prototype, kind);
}

/** Whether an object is a ZonedDateTime by its internal slots. */
export function isZonedDateTime(value: object): boolean {
  return kinds.get("ZonedDateTime")?.holds(value) === true;
}

/** A Temporal object: `[class name, string]`. */
export const temporal: Composite & Builtin = {
  ...fixedFields(c.EXT_TEMPORAL, 2),
  label: "Temporal",
  mutators: [],
  contents: value => [kindOf(value).write(value)],
  text: String,
  prototypes: [...kindOfPrototype.keys()],
  isInstance: value => [...kinds.values()].some(({ holds }) => holds(value)),

  fields(value) {
    const kind = kindOf(value);
    return [kind.name, kind.write(value)];
  },

  create([name, text]) {
    if (typeof name !== "string" || typeof text !== "string") return null;
    const kind = kinds.get(name);
    if (kind === undefined) throw new Error(`this runtime has no Temporal.${name}; decode with one that does`);
    return kind.read(text);
  },
};

function kindOf(value: object): Kind {
  const kind = findInChain(value, at => kindOfPrototype.get(at));
  if (kind === undefined) throw new TypeError("not a Temporal object");
  return kind;
}

/**
 * Returns the functions that convert a Temporal class to a string and back. Most classes use `toString`. Duration
 * can't, as that merges seconds with smaller units. Nor can ZonedDateTime, whose parsing depends on time zone data.
 */
function convertersOf(name: string, type: TemporalClass): Pick<Kind, "write" | "read"> {
  const field = (value: object, key: string) => Reflect.get(type.prototype, key, value) as unknown;
  if (name === "Duration") {
    return {
      write: value => UNITS.map(unit => field(value, unit)).join(" "),
      read: text => new type(...(text.split(" ", UNITS.length).map(Number) as never[])),
    };
  }
  if (name === "ZonedDateTime") {
    const keys = ["epochNanoseconds", "timeZoneId", "calendarId"];
    return {
      write: value => keys.map(key => field(value, key)).join(" "),
      read(text) {
        const [nanoseconds, zone, calendar] = text.split(" ");
        return new type(...([BigInt(nanoseconds ?? ""), zone, calendar] as never[]));
      },
    };
  }
  return { write: value => type.prototype.toString.call(value), read: text => type.from(text) };
}
