/** Flights in columns, each of which has one number per flight. */
export interface Flights {
  /** Minutes late. */
  readonly delay: Int16Array;
  /** Miles. */
  readonly distance: Uint16Array;
  /** The airport's index. */
  readonly origin: Uint16Array;
}

/** Returns for each airport the median delay of its flights, among those of at least the median distance. */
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
