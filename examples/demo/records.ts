/** Shares flights as ordinary records, once in a Map and once in a SharedMap, and measures a reader of each. */
import type { Store } from "plasmid-store";
import { SharedMap } from "plasmid-store/collections";
import { Child } from "./child.ts";
import type { Flights } from "./flights.ts";

export interface FlightRecord {
  date: Date;
  delay: number;
  distance: number;
  from: string;
  to: string;
}

/** What a process measured while it looked up every record once. */
export interface RecordReader {
  /** From the start of `get` to the first record. */
  firstMs: number;
  privateBytes: number;
  delayMinutes: number;
}

export const recordCount = 250_000;

export function recordKey(row: number): string {
  return `flight-${row}`;
}

export async function compareMaps(
  store: Store,
  flights: Flights,
  directory: string,
): Promise<[string, RecordReader][]> {
  const readers: [string, RecordReader][] = [];
  for (const name of ["Map", "SharedMap"]) {
    const entries = recordsOf(flights);
    store.put(name === "Map" ? new Map(entries) : SharedMap.from(entries), { name });
    const child = new Child(`the reader of the ${name}`, "record-reader.ts", directory, name);
    readers.push([name, await child.next<RecordReader>()]);
    await child.release();
    store.free(name);
  }
  return readers;
}

function* recordsOf({ columns, about }: Flights): Generator<[string, FlightRecord]> {
  const { date, delay, distance, origin, destination } = columns;
  for (let row = 0; row < recordCount; row++) {
    const [from, to] = [about.airports[origin[row]!]!.city, about.airports[destination[row]!]!.city];
    yield [recordKey(row), { date: new Date(date[row]!), delay: delay[row]!, distance: distance[row]!, from, to }];
  }
}
