/** Dates, decimals and ids. */
import assert from "node:assert";
import { load, type Row, type Rows, registered, serializer, TO_JSON, type Untyped } from "../row.ts";

interface Scalar {
  type(): Untyped;
  /** The serialized form of the value. */
  data: unknown;
  /** The default is `toString()`. */
  serialize?(value: Untyped): unknown;
  /** The default is the constructor. */
  deserialize?(data: Untyped, type: Untyped): unknown;
  use: Row["use"];
  /** The path of a locale object, whose class the library does not export. Registering the value's class is not enough. */
  locale?: string;
}

/** Returns a row for each way to send the value. */
function scalar(name: string, options: Scalar): Rows {
  const { type, data, use, locale } = options;
  const { serialize = value => value.toString(), deserialize = (data, type) => new type(data) } = options;
  const create = () => deserialize(data, type());
  return {
    [`${name} without setup`]: locale
      ? { load: type, create, refused: TO_JSON, path: locale, use: converted => converted }
      : { load: type, create, use },
    ...(!locale && { [`${name} with register()`]: { create, setup: registered(type), use } }),
    [`${name} with a serializer`]: { create, setup: serializer(type, serialize, deserialize), use },
  };
}

const ISO = "2024-02-29T12:00:00.000+09:00";
const decimal = (name: string) =>
  scalar(name, { type: () => load(name), data: "19.99", use: price => price.times(3).plus("0.1").toFixed(2) });

export const SCALARS: Rows = {
  ...scalar("Luxon DateTime", {
    type: () => load("luxon").DateTime,
    data: [ISO, "Asia/Tokyo"],
    serialize: date => [date.toISO(), date.zoneName],
    deserialize: ([iso, zone], DateTime) => DateTime.fromISO(iso, { zone }),
    locale: ".loc",
    use: date => [date.weekday, date.weekNumber, date.zoneName, date.plus({ days: 1 }).toISO()],
  }),
  ...scalar("Luxon Duration", {
    type: () => load("luxon").Duration,
    data: "PT1H30M",
    deserialize: (iso, Duration) => Duration.fromISO(iso),
    locale: ".loc",
    use: duration => duration.plus({ minutes: 5 }).as("minutes"),
  }),
  ...scalar("moment", {
    type: () => load("moment"),
    data: ISO,
    serialize: date => date.toISOString(true),
    deserialize: iso => load("moment").parseZone(iso),
    locale: "._locale",
    use(date) {
      // Parsing writes to the global locale, but only the first time, so it would not reveal a frozen one.
      assert(!Object.isFrozen(load("moment").localeData()), "the global locale is frozen");
      return [date.clone().add(1, "day").format("LLLL Z"), date.isAfter(load("moment")("3 March 2020", "D MMMM YYYY"))];
    },
  }),
  ...scalar("dayjs", {
    type: () => load("dayjs"),
    data: ISO,
    serialize: date => date.toISOString(),
    deserialize: iso => load("dayjs")(iso),
    use: date => date.add(1, "day").format("dddd D MMMM"),
  }),
  ...scalar("@date-fns/tz TZDate", {
    type: () => load("@date-fns/tz").TZDate,
    data: [ISO, "Asia/Tokyo"],
    serialize: date => [date.getTime(), date.timeZone],
    deserialize: (args, TZDate) => new TZDate(...args),
    use: date => [date.getHours(), date.toISOString(), date.withTimeZone("Europe/Oslo").getHours()],
  }),
  ...decimal("decimal.js"),
  ...decimal("big.js"),
  ...decimal("bignumber.js"),
  ...scalar("bson ObjectId", {
    type: () => load("bson").ObjectId,
    data: "65e0a1b2c3d4e5f607182930",
    use: id => [id.toHexString(), id.getTimestamp()],
  }),
  ...scalar("bson UUID", {
    type: () => load("bson").UUID,
    data: "3b241101-e2bb-4255-8caf-4136c566a962",
    use: id => id.toHexString(false),
  }),
  ...scalar("bson Long", {
    type: () => load("bson").Long,
    data: "9007199254740993",
    use: long => long.add(2).toString(),
  }),
  ...scalar("bson Decimal128", {
    type: () => load("bson").Decimal128,
    data: "19.99",
    use: price => load("bson").EJSON.stringify({ price }),
  }),
};
