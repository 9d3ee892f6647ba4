/** Dates, periods and the constants that they refer to. */
import { imported, type Rows, twoBuilds } from "../row.ts";

export const CALENDARS: Rows = {
  "js-joda LocalDate and Duration": imported("@js-joda/core", {
    create: ({ Duration, LocalDate }) => [LocalDate.parse("2024-02-29"), Duration.ofMinutes(90)],
    use: ([date, duration], { DayOfWeek, LocalDate }) => [
      String(date.plusYears(1).atStartOfDay().plus(duration)),
      date.dayOfWeek() === DayOfWeek.THURSDAY,
      LocalDate.of(2024, 2, 29).equals(date),
    ],
  }),
  "js-joda ZonedDateTime": imported("@js-joda/core", {
    refusedAt: "._offset._rules",
    create: ({ ZonedDateTime }) => ZonedDateTime.parse("2024-02-29T12:00Z"),
    use: (time, { ZonedDateTime, ZoneOffset }) => [
      String(time.plusHours(13).withZoneSameInstant(ZoneOffset.ofHours(2))),
      time.offset().equals(ZoneOffset.UTC),
      time.equals(ZonedDateTime.parse("2024-02-29T12:00Z")),
    ],
  }),
  "js-joda DayOfWeek and Month": imported("@js-joda/core", {
    create: ({ DayOfWeek, Month }) => [DayOfWeek.FRIDAY, Month.FEBRUARY],
    use: ([day, month], { DayOfWeek, Month }) => [
      day === DayOfWeek.FRIDAY,
      day.equals(DayOfWeek.FRIDAY),
      String(day.plus(3)),
      month === Month.FEBRUARY,
      month.length(true),
    ],
  }),
  "js-joda ChronoUnit": imported("@js-joda/core", {
    create: ({ ChronoUnit }) => ({ amount: 3, unit: ChronoUnit.WEEKS }),
    use: ({ amount, unit }, { LocalDate }) => [
      unit.isDateBased(),
      String(LocalDate.of(2024, 2, 29).plus(amount, unit)),
    ],
  }),
  "@internationalized/date CalendarDate": imported("@internationalized/date", {
    refusedAt: "",
    create: ({ HebrewCalendar, parseDate, toCalendar }) => toCalendar(parseDate("2024-02-29"), new HebrewCalendar()),
    use: (date, { parseDate }) => [
      date.year,
      date.calendar.identifier,
      String(date.add({ months: 1 })),
      date.compare(parseDate("2024-03-01")),
    ],
  }),
  // The main module would return the native class on a runtime that has it.
  "Temporal polyfill PlainDate": imported("temporal-polyfill/implementation", {
    refusedAt: "",
    create: ({ Temporal }) => Temporal.PlainDate.from("2024-02-29"),
    use: date => [date.dayOfWeek, String(date.add({ years: 1 })), date.until("2024-12-24").days],
  }),
  RRule: twoBuilds("rrule", {
    refusedAt: "._cache",
    create: ({ RRule }) =>
      new RRule({
        freq: RRule.WEEKLY,
        byweekday: [RRule.MO, RRule.FR],
        count: 5,
        dtstart: new Date("2024-02-29T09:00Z"),
      }),
    use: rule => [rule.all(), rule.after(new Date("2024-03-05")), rule.toString(), rule.toText()],
  }),
};
