/** The ways to pass the columns to another process. Each one sends a message over IPC, which wakes the receiver. */
import { readFileSync, writeFileSync } from "node:fs";
import { Store } from "plasmid-store";
import type { Columns } from "./flights.ts";

/** One end of a transport. */
interface Transport {
  /** Returns the message for the receiver. */
  write(columns: Columns): unknown;
  read(message: unknown): Columns;
  close?(): void;
}

/** Each function opens a transport in a directory in shared memory. */
export const transports = {
  Plasmid(directory: string): Transport {
    const store = Store.open("transfer", { directory, capacity: "64MiB" });
    return {
      write(columns) {
        store.put(columns, { name: "columns" });
        return "written";
      },
      read: () => store.getSync<Columns>("columns"),
      close: () => store.close(),
    };
  },
  "files, mapped": (directory: string): Transport => files(directory, path => Bun.mmap(path)),
  "files, read": (directory: string): Transport => files(directory, path => readFileSync(path)),
  "Bun's IPC, advanced": (): Transport => ({ write: columns => columns, read: message => message as Columns }),
};

export type TransportName = keyof typeof transports;

function files(directory: string, load: (path: string) => Uint8Array): Transport {
  const bufferOf = (name: keyof Columns) => load(`${directory}/${name}`).buffer;
  return {
    write(columns) {
      for (const [name, column] of Object.entries(columns)) writeFileSync(`${directory}/${name}`, column);
      return "written";
    },
    read: () => ({
      date: new Float64Array(bufferOf("date")),
      delay: new Int16Array(bufferOf("delay")),
      distance: new Uint16Array(bufferOf("distance")),
      origin: new Uint16Array(bufferOf("origin")),
      destination: new Uint16Array(bufferOf("destination")),
    }),
  };
}
