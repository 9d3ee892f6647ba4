/** A Worker that stores the chunks of flights from its first message, and processes them on every later message. */
import { type Flights, lateAirports } from "./late-airports.ts";

declare const self: Worker;
let chunks: readonly Flights[] | undefined;
self.onmessage = ({ data }: MessageEvent<readonly Flights[] | null>) => {
  if (data !== null) chunks = data;
  else for (const chunk of chunks!) lateAirports(chunk);
  self.postMessage(null);
};
