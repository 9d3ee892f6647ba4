import { extname, resolve } from "node:path";
import { writeTo } from "../../scripts/support/child-input.ts";

export interface ChildOptions {
  /** Whether to open Bun's IPC channel to the child, in addition to the stdin and stdout pipes. */
  ipc?: boolean;
  /** A command prefix, such as `taskset -c 1`. */
  commandPrefix?: readonly string[];
  /** The runtime that runs the script: this Bun by default. */
  runtime?: string;
  /** Extra environment variables for the child. */
  env?: Record<string, string>;
  /** A file for the child's stderr, which it otherwise shares with this process. */
  stderr?: string;
  /** How long a response may take: 2 minutes by default. */
  timeoutMs?: number;
  /** Kills the child on abort. */
  signal?: AbortSignal | undefined;
}

const TIMEOUT_MS = 120_000;

/**
 * A benchmark's child process: a file in `benches/children` by name, or any script by path. Requests and responses are
 * JSON lines. It shares the benchmark's process group, so `bun perf` kills it if the benchmark does not.
 */
export class Child implements AsyncDisposable {
  readonly #process: Bun.Subprocess<"pipe", "pipe", "inherit" | Bun.BunFile>;
  readonly #responses: AsyncGenerator<unknown, void>;
  readonly #name: string;
  readonly #timeoutMs: number;

  constructor(name: string, args: readonly string[] = [], options: ChildOptions = {}) {
    const { ipc = false, commandPrefix = [], env = {}, timeoutMs = TIMEOUT_MS, signal } = options;
    const script = resolve(import.meta.dir, "../benches/children", extname(name) ? name : `${name}.ts`);
    this.#name = name;
    this.#timeoutMs = timeoutMs;
    this.#process = Bun.spawn([...commandPrefix, options.runtime ?? process.execPath, script, ...args], {
      env: { ...process.env, ...env },
      stdio: ["pipe", "pipe", options.stderr === undefined ? "inherit" : Bun.file(options.stderr)],
      ...(ipc && { ipc: () => {} }),
      ...(signal && { signal, killSignal: "SIGKILL" }),
    });
    this.#responses = linesOf(this.#process.stdout);
  }

  /** Sends a request without waiting for the response. */
  send(request: unknown): void {
    writeTo(this.#process.stdin, `${JSON.stringify(request)}\n`);
  }

  /** Sends a message over Bun's IPC. */
  sendIpc(message: unknown): void {
    this.#process.send(message);
  }

  /** Closes the IPC channel. */
  disconnect(): void {
    this.#process.disconnect();
  }

  /** Waits for the next response. @throws if the child has exited, or times out (which kills it) */
  async receive<T>(): Promise<T> {
    const timer = setTimeout(() => this.#process.kill("SIGKILL"), this.#timeoutMs);
    const { value, done } = await this.#responses.next();
    clearTimeout(timer);
    if (done) throw new Error(`${this.#name} exited with code ${await this.#process.exited} before it responded`);
    return value as T;
  }

  /** Sends a request and waits for the response. */
  request<T>(request: unknown): Promise<T> {
    this.send(request);
    return this.receive<T>();
  }

  get pid(): number {
    return this.#process.pid;
  }

  /** Closes the child's stdin to make it exit. Kills it if it is still running after the timeout. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.stdin.end();
    const timer = setTimeout(() => this.#process.kill("SIGKILL"), this.#timeoutMs);
    await this.#process.exited;
    clearTimeout(timer);
  }
}

/** In a child: the requests from its benchmark, in order. */
export function requests<T>(): AsyncGenerator<T, void> {
  return linesOf(Bun.stdin.stream()) as AsyncGenerator<T, void>;
}

/** In a child: sends a response to its benchmark. */
export function respond(response: unknown): void {
  process.stdout.write(`${JSON.stringify(response)}\n`);
}

async function* linesOf(stream: ReadableStream<Uint8Array>): AsyncGenerator<unknown, void> {
  const utf8 = new TextDecoder();
  let rest = "";
  for await (const chunk of stream) {
    const lines = (rest + utf8.decode(chunk, { stream: true })).split("\n");
    rest = lines.pop()!;
    for (const line of lines) yield JSON.parse(line);
  }
}
