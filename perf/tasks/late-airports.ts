/** Flights in columns, each of which has one number per flight. */
export interface Flights {
  /** Minutes late. */
  readonly delay: Int16Array;
  /** The length of the flight, in miles. */
  readonly distance: Uint16Array;
  /** The index of the departure airport. */
  readonly origin: Uint16Array;
}

/** Returns the median delay per departure airport, counting only flights of at least the median distance. */
export function lateAirports({ delay, distance, origin }: Flights): Map<number, number> {
  const medianDistance = distance.toSorted()[distance.length >> 1]!;
  const delays = new Map<number, number[]>();
  for (let i = 0; i < delay.length; i++) {
    if (distance[i]! < medianDistance) continue;
    const found = delays.get(origin[i]!);
    if (found === undefined) delays.set(origin[i]!, [delay[i]!]);
    else found.push(delay[i]!);
  }
  return new Map([...delays].map(([airport, all]) => [airport, all.sort((a, b) => a - b)[all.length >> 1]!]));
}
