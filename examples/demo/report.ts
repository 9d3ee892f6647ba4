/** Formats the demo's results for the terminal. */
import type { About } from "./flights.ts";
import { drawBar } from "./progress.ts";
import { quantile } from "./quantile.ts";
import type { Answers } from "./questions.ts";
import { recordCount } from "./records.ts";
import type { Member, Processes, Results } from "./results.ts";
import { dim, formatBytes, formatCount, formatMinutes, formatTable, formatTime, section, sparkline } from "./table.ts";
import { type Transfer, transferRounds } from "./transfer.ts";

export function formatReport(results: Results): string {
  const { about, columnBytes } = results;
  const day = (date: Date) => date.toLocaleDateString("en-GB", { day: "numeric", month: "long", timeZone: "UTC" });
  const year = about.period.from.getUTCFullYear();
  const last = new Date(about.period.to.getTime() - 1);
  return [
    "",
    section("PLASMID", [
      `${about.title}, ${day(about.period.from)} to ${day(last)} ${year}: ${formatBytes(columnBytes)},`,
      results.processes
        ? `put once by one process, read in place by ${results.processes.members.length - 1} others`
        : "put once, and read in place by other parts of the same process",
    ]),
    section("RESULTS", formatAnswers(results)),
    section("TIMINGS", formatTimes(results)),
    ...(results.processes ? formatProcesses(results.processes, columnBytes, results.largeBytes) : [WITHIN_ONE_PROCESS]),
    formatChecks(results),
  ].join("\n");
}

const WITHIN_ONE_PROCESS = section("SEVERAL PROCESSES", [
  "The comparisons of processes and nodes are skipped, because they need stores in shared memory.",
]);

function formatProcesses(
  { members, transfers, maps, nodes }: Processes,
  columnBytes: number,
  largeBytes: number,
): string[] {
  return [
    section(
      `MEMORY  while all ${members.length} processes hold the flights`,
      formatMembers(members, columnBytes + largeBytes),
    ),
    section(
      `COMPARED WITH OTHER TRANSPORTS  ${formatBytes(columnBytes)} to a waiting process`,
      formatTransfers(transfers),
    ),
    section(`ORDINARY RECORDS  ${formatCount(recordCount)} flights by key, each looked up once`, formatMaps(maps)),
    section("TWO NODES  simulating two machines, each with its own store and server", formatNodes(nodes)),
  ];
}

function formatAnswers({ about, answers, interval }: Results): string[] {
  const { hours, routes, distance, airports } = answers;
  const mean = about.totals.delayMinutes / about.totals.flights;
  const rows = [
    ...labelled("delay by hour", hourLines(hours)),
    ...labelled(
      "worst routes",
      routes.worst.slice(0, 3).map(({ origin, destination, flights, meanDelay }) => {
        const route = `${airportName(about, origin)} to ${airportName(about, destination)}`;
        return `${formatMinutes(meanDelay)}  ${route} ${dim(`${formatCount(flights)} flights`)}`;
      }),
    ),
    ...labelled("delay by distance", distanceLines(distance)),
    ...labelled(
      "busiest airports",
      airports.busiest.slice(0, 3).map(({ airport, departures, arrivals, lateShare }) => {
        const late = `${Math.round(lateShare * 100)}% of departures late`;
        return `${formatCount(departures + arrivals)}  ${airportName(about, airport)} ${dim(late)}`;
      }),
    ),
    ...labelled("mean delay", [
      `${formatMinutes(mean)}, 95% confidence interval ${formatMinutes(interval.from)} to ${formatMinutes(interval.to)}` +
        ` ${dim(`${interval.resamples} resamples`)}`,
    ]),
  ];
  return formatTable(rows, "ll");
}

function labelled(label: string, lines: string[]): string[][] {
  return lines.map((line, i) => [i === 0 ? label : "", line]);
}

/** Hours and distance bands with fewer flights than this (0.5% of all) are left out as unrepresentative. */
const minFlights = 15_000;

function hourLines({ flights, minutes }: Answers["hours"]): string[] {
  const means = flights.map((count, hour) => (count < minFlights ? Number.NaN : minutes[hour]! / count));
  const known = means.filter(mean => !Number.isNaN(mean));
  const describe = (mean: number) => `${formatMinutes(mean)} at ${String(means.indexOf(mean)).padStart(2, "0")}:00`;
  return [
    `${sparkline(means)}  ${dim("from midnight to midnight")}`,
    `best ${describe(Math.min(...known))}, worst ${describe(Math.max(...known))}`,
  ];
}

function distanceLines({ bands, correlation }: Answers["distance"]): string[] {
  const common = bands.filter(band => band.flights >= minFlights);
  const longest = Math.max(...common.map(band => band.meanDelay));
  return [
    ...common.map(({ miles, meanDelay }) => {
      const label = `${miles[0]} to ${miles[1]} miles`.padStart(18);
      return `${label}  ${drawBar(meanDelay / longest, 16)} ${formatMinutes(meanDelay)}`;
    }),
    `correlation ${correlation.toFixed(3)}${Math.abs(correlation) < 0.1 ? " (negligible)" : ""}`.replace("-", "−"),
  ];
}

function airportName({ airports }: About, index: number): string {
  const { code, city } = airports[index]!;
  return city === code ? code : `${city} (${code})`;
}

function formatTimes({ times, columnBytes, largeBytes }: Results): string[] {
  const largeSize = largeBytes >= 2 ** 30 ? `${largeBytes / 2 ** 30} GiB` : `${largeBytes / 2 ** 20} MiB`;
  const rate = (bytes: number, ms: number) => `${(bytes / ms / 1e6).toFixed(1)} GB/s`;
  const rows: [string, number, string?][] = [
    ["put the flights into fresh shared memory", times.put, rate(columnBytes, times.put)],
    ["then wake the waiting process", times.wake, "cold"],
    [
      "wake it again",
      quantile(times.ticks, 0.5),
      `median of ${times.ticks.length}; p90 ${formatTime(quantile(times.ticks, 0.9))}`,
    ],
    ["open the store in a new process", times.open],
    ["a worker's first get, by name", quantile(times.get, 0.5), spread(times.get)],
    ["its later gets", quantile(times.getAgain, 0.5), spread(times.getAgain)],
    [`build ${largeSize} in place`, times.build, rate(largeBytes, times.build)],
    ["seal it", times.seal],
    ["wake the process waiting for the seal", times.largeWake, "from the start of the seal"],
    ["sum it in that process, in place", times.largeRead, rate(largeBytes, times.largeRead)],
  ];
  const answers = times.answers.map(([name, ms]) => `${name} ${formatTime(ms)}`);
  return [
    ...formatTable(
      rows.map(([what, ms, note = ""]) => [what, formatTime(ms), dim(note)]),
      "lrl",
    ),
    dim(`answers: ${answers.join(", ")}; decoding the parquet file: ${formatTime(times.read)}`),
  ];
}

function spread(values: number[]): string {
  return `${formatTime(Math.min(...values))} to ${formatTime(Math.max(...values))}, ${values.length} samples`;
}

function formatMembers(members: Member[], storeBytes: number): string[] {
  const total = (of: (member: Member) => number) => formatBytes(members.reduce((sum, member) => sum + of(member), 0));
  const rows = members.map(({ name, memory, copyBytes }) => [
    name,
    formatBytes(memory.pss),
    formatBytes(memory.own),
    formatBytes(memory.shared),
    formatBytes(copyBytes),
  ]);
  return [
    ...formatTable(
      [
        ["", "total (PSS)", "private", "share of store", "if copied"],
        ...rows,
        [
          "total",
          total(member => member.memory.pss),
          total(member => member.memory.own),
          total(member => member.memory.shared),
          total(member => member.copyBytes),
        ],
      ],
      "lrrrr",
    ),
    dim(`the store holds ${formatBytes(storeBytes)}, once`),
  ];
}

function formatTransfers(transfers: Processes["transfers"]): string[] {
  const rows = transfers.map(([name, rounds]) => {
    const valuesOf = (field: keyof Transfer) => rounds.map(transfer => transfer[field]);
    const totals = valuesOf("totalMs");
    return [
      name,
      formatTime(quantile(valuesOf("sendMs"), 0.5)),
      formatTime(quantile(totals, 0.5)),
      `${formatTime(Math.min(...totals))} to ${formatTime(Math.max(...totals))}`,
      formatBytes(Math.max(0, quantile(valuesOf("privateBytes"), 0.5))),
    ];
  });
  return [
    ...formatTable([["", "sender busy", "until read", "range", "memory per reader"], ...rows], "lrrrr"),
    dim(`medians of ${transferRounds} rounds, each with a new reader, and a new store or new files in shared memory`),
  ];
}

function formatMaps(maps: Processes["maps"]): string[] {
  const rows = maps.map(([name, { firstMs, privateBytes }]) => [
    name,
    formatTime(firstMs),
    formatBytes(Math.max(0, privateBytes)),
  ]);
  return formatTable([["", "first lookup", "memory per process"], ...rows], "lrr");
}

function formatNodes(nodes: Processes["nodes"]): string[] {
  if (nodes === undefined) return ["This part needs a Redis or Valkey server: sudo apt install redis-server"];
  const { bytes, putMs, getMs, getAgainMs, holders } = nodes;
  const rows = [
    [`put ${formatBytes(bytes)} on the first node`, formatTime(putMs), ""],
    ["get it on the second node, which fetches it", formatTime(getMs), `${formatBytes((bytes / getMs) * 1000)}/s`],
    ["get it there again", formatTime(getAgainMs), "in place"],
  ];
  return [
    ...formatTable(
      rows.map(([what, time, note]) => [what!, time!, dim(note!)]),
      "lrl",
    ),
    dim(`the object is on these nodes now: ${holders.join(", ")}`),
  ];
}

function formatChecks({ checks }: Results): string {
  const wrong = checks.filter(([, holds]) => !holds);
  if (wrong.length > 0) return wrong.map(([what]) => `WRONG, this check failed: ${what}`).join("\n");
  return `Checked: ${checks.map(([what]) => what).join("; ")}.`;
}
