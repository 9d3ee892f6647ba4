// Starts servers and applications of a release, or of this version.
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ServeProcess } from "../server/serve.ts";
import { temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";

const { PLASMID_LIBRARY: _, ...inherited } = process.env;

/** Each copy of the package loads its own library. */
export const env: Record<string, string | undefined> = inherited;

export interface App extends Disposable {
  readonly path: string;
  /** Returns the command that runs one of its programs. */
  command(program: string, ...args: string[]): string[];
}

/** Creates an application that depends on `checkout`, with these programs by file name. */
export function createApp(checkout: string, programs: Record<string, string>): App {
  const app = temporaryFolder("app");
  mkdirSync(join(app.path, "node_modules"));
  symlinkSync(checkout, join(app.path, "node_modules", "plasmid-store"));
  for (const [name, text] of Object.entries(programs)) writeFileSync(join(app.path, name), text);
  return { ...app, command: (program, ...args) => [process.execPath, join(app.path, program), ...args] };
}

/** Serves the store "main" in `directory` with the CLI of `checkout`. @throws (rejects) if the server does not start */
export async function serve(
  checkout: string,
  directory: string,
  flags: string[],
  variables: Record<string, string> = {},
): Promise<ServeProcess> {
  const program = [process.execPath, join(checkout, "src/cli/main.ts")];
  const server = await ServeProcess.startProgram(program, directory, flags, { ...env, ...variables });
  if (!server.log.includes(" ready ")) throw new Error(`the server does not start: ${server.log}`);
  return server;
}

/** Writes a token file into `directory`. Returns the flags that make a server a node. */
export function clusterFlags(redis: { readonly url: string }, directory: string): string[] {
  const tokens = join(directory, "tokens");
  writeFileSync(tokens, "write only-known-in-this-test\nnode the-secret-of-this-test\n", { mode: 0o600 });
  return ["--cluster", redis.url, "--listen", "127.0.0.1:0", "--token-file", tokens];
}

/** Waits until each of these nodes lists all of them. */
export async function untilJoined(...servers: ServeProcess[]): Promise<void> {
  for (const server of servers) {
    const list = async () => (await (await server.fetch("/v1/cluster")).json()) as { nodes: unknown[] };
    await until(async () => (await list()).nodes.length === servers.length);
  }
}
