import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { directory } from "./bench.ts";
import { Child } from "./child.ts";

/** The bearer token that grants write access to the servers started by benchmarks. */
export const TOKEN = "write-token-of-this-run";

/** The longest intervals between ticks of a 1 ms timer on the server's event loop. */
export interface Stall {
  /** CPU time of the event loop's thread. */
  workMs: number;
  /** Wall time, including the timer's delay and time spent waiting for a core. */
  gapMs: number;
}

export interface Served {
  server: Child;
  /** A loopback port, without TLS. */
  port: number;
}

/** Starts a `plasmid serve` for a store, with an extra route /constant that returns `constantBytes` bytes. */
export async function serveStore(name: string, constantBytes = 0): Promise<Served> {
  const tokenFile = join(directory, "tokens");
  writeFileSync(tokenFile, `write ${TOKEN}\n`, { mode: 0o600 });
  const server = new Child("server", [directory, name, tokenFile, String(constantBytes)]);
  return { server, port: await server.receive<number>() };
}
