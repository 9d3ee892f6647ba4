import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { folder } from "./bench.ts";
import { Child } from "./child.ts";

/** The token of the servers of this run, which permits writing. */
export const TOKEN = "write-token-of-this-run";

/** The longest times between two runs of a timer of 1 ms on the server's event loop. */
export interface Blocked {
  /** The processor time of that loop. */
  workMs: number;
  /** The time by the clock. It includes the timer, and the waits for a core. */
  gapMs: number;
}

export interface Served {
  server: Child;
  /** On this machine, without TLS. */
  port: number;
}

/** Starts a `plasmid serve` for a store of this run. It also has the route /constant, which returns so many bytes. */
export async function serveStore(name: string, constantBytes = 0): Promise<Served> {
  const tokenFile = join(folder, "tokens");
  writeFileSync(tokenFile, `write ${TOKEN}\n`, { mode: 0o600 });
  const server = new Child("server", [folder, name, tokenFile, String(constantBytes)]);
  return { server, port: await server.receive<number>() };
}
