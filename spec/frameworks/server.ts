import { readdirSync, readFileSync } from "node:fs";
import { attempt } from "../../src/base/attempt.ts";
import { freePort } from "../support/directory.ts";
import { until } from "../support/until.ts";

export interface Server extends AsyncDisposable {
  readonly url: string;
  /** Returns the body of the response. */
  get(path: string): Promise<string>;
  statusOf(path: string): Promise<number>;
  /** Sends SIGTERM, waits until the server and all processes that it started have exited, and returns its stderr. */
  terminate(): Promise<string>;
  /** Kills the server, and returns what it wrote to stderr. */
  stop(): Promise<string>;
}

/** The environment of a user's project, whose stores are in `stores`. */
export function environmentOf(stores: string): Record<string, string> {
  const quiet = { NEXT_TELEMETRY_DISABLED: "1", DO_NOT_TRACK: "1", NO_COLOR: "1" };
  return { ...quiet, PLASMID_LIBRARY: "", PLASMID_DIRECTORY: stores, HOST: "127.0.0.1", HOSTNAME: "127.0.0.1" };
}

/** Starts a server on a free port, which it gets as the variable PORT and in place of the argument "$PORT". */
export async function serve(command: string[], cwd: string, stores: string, env = {}): Promise<Server> {
  const PORT = String(freePort());
  const child = Bun.spawn(
    command.map(word => (word === "$PORT" ? PORT : word)),
    {
      cwd,
      env: { ...process.env, NODE_ENV: undefined, ...environmentOf(stores), ...env, PORT },
      stdio: ["ignore", "ignore", "pipe"],
      // One signal to its process group also kills its children.
      detached: true,
    },
  );
  const errors = child.stderr.text();
  const kill = () => {
    process.off("exit", kill);
    if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid, "SIGKILL");
  };
  process.on("exit", kill);
  const stop = async () => {
    kill();
    await child.exited;
    return await errors;
  };
  const waitForStart = async () => {
    if (child.exitCode !== null || child.signalCode !== null) throw new Error(`the server has exited: ${await errors}`);
    await Bun.sleep(100);
  };
  while (!(await isListening(Number(PORT)))) await waitForStart();
  let hasAnswered = false;
  async function request(path: string): Promise<Response> {
    try {
      // A connection of its own, which any process of a cluster may accept.
      const response = await fetch(`http://127.0.0.1:${PORT}${path}`, { keepalive: false });
      hasAnswered = true;
      return response;
    } catch (error) {
      // Vite checks that its port is free by listening on it briefly, so only an answer shows that it has started.
      if (hasAnswered) throw error;
      await waitForStart();
      return await request(path);
    }
  }
  return {
    url: `http://127.0.0.1:${PORT}`,
    async get(path) {
      let response = await request(path);
      // Nitro's development server listens before it has built the application.
      for (; response.status === 503; response = await request(path)) await Bun.sleep(100);
      const body = await response.text();
      if (!response.ok) throw new Error(`${path} has the status ${response.status}: ${body}\n${await stop()}`);
      return body;
    },
    async statusOf(path) {
      const response = await request(path);
      await response.arrayBuffer();
      return response.status;
    },
    async terminate() {
      child.kill("SIGTERM");
      await until(() => processesWith(`PLASMID_DIRECTORY=${stores}`, `PORT=${PORT}`).length === 0);
      await child.exited;
      return await errors;
    },
    stop,
    [Symbol.asyncDispose]: async () => void (await stop()),
  };
}

/** The live processes that have these variables. Workers inherit them, but have process groups of their own. */
export function processesWith(...variables: string[]): string[] {
  return readdirSync("/proc").filter(pid => {
    const environment = /^\d+$/.test(pid) && attempt(() => readFileSync(`/proc/${pid}/environ`, "utf8").split("\0"));
    return environment && variables.every(variable => environment.includes(variable));
  });
}

async function isListening(port: number): Promise<boolean> {
  const socket = await Bun.connect({ hostname: "127.0.0.1", port, socket: { data() {} } }).catch(() => undefined);
  socket?.end();
  return socket !== undefined;
}
