import { readFileSync } from "node:fs";
import { join } from "node:path";
import { writeTo } from "../../scripts/support/child-input.ts";

const INDEX = join(import.meta.dir, "..", "..", "src", "index.ts");
const SEGMENT = join(import.meta.dir, "..", "..", "src", "native", "segment.ts");

type Json = string | number | boolean | null | Json[] | { [key: string]: Json };

/** The argument of a body in another process or Worker. */
export interface Io {
  /** The package. */
  plasmid: typeof import("../../src/index.ts");
  /** The core's own face, for what the package does not show. */
  Segment: typeof import("../../src/native/segment.ts").Segment;
  /** Sends a line to the test. */
  say(line: unknown): void;
  /** The next line that the test sends. */
  hear(): Promise<string>;
}

/** Runs in another process, or Worker: its text is taken, so it sees nothing of the test but its arguments. */
export type Body<A extends Json[]> = (io: Io, ...args: A) => unknown;

/** A process that talks with the test in lines; ended when the test is over. */
export class Child {
  readonly #process: Bun.Subprocess<"pipe", "pipe", "inherit">;
  readonly #lines: AsyncGenerator<string>;

  constructor(command: string[], env: Record<string, string | undefined> = process.env) {
    this.#process = Bun.spawn(command, { env, stdin: "pipe", stdout: "pipe", stderr: "inherit" });
    this.#lines = lines(this.#process.stdout);
    children.add(this);
  }

  get pid(): number {
    return this.#process.pid;
  }

  /** Resolves with the exit code, or the signal's negative number. */
  get exited(): Promise<number> {
    return this.#process.exited.then(code => code);
  }

  /** The next line it says. */
  async line(): Promise<string> {
    const { value, done } = await this.#lines.next();
    if (done) throw new Error(`process ${this.pid} ended before it said anything more`);
    return value;
  }

  /** The next line, as JSON. */
  async json<T>(): Promise<T> {
    return JSON.parse(await this.line()) as T;
  }

  /** Waits until its main thread sleeps in a call that blocks. It may sleep briefly before, so it has to be seen asleep several times. */
  async blocked(): Promise<void> {
    const isAsleep = () => readFileSync(`/proc/${this.pid}/status`, "utf8").includes("State:\tS");
    for (let seen = 0; seen < 5; seen = isAsleep() ? seen + 1 : 0) await Bun.sleep(1);
  }

  send(line: string): void {
    writeTo(this.#process.stdin, `${line}\n`);
  }

  /** Sends a line, and returns the next one that it prints. */
  ask(line: string): Promise<string> {
    this.send(line);
    return this.line();
  }

  signal(name: NodeJS.Signals): void {
    process.kill(this.pid, name);
  }

  /** Lets it outlive the current test. The caller has to kill it. */
  keep(): this {
    children.delete(this);
    return this;
  }

  /** Ends it, as a crash would, and waits until it is gone. */
  async kill(): Promise<void> {
    this.#process.kill("SIGKILL");
    await this.#process.exited;
    children.delete(this);
  }
}

const children = new Set<Child>();

/** Kills what a test left. To be called in afterEach. */
export async function endProcesses(): Promise<void> {
  for (const child of [...children]) await child.kill();
}

async function* lines(stream: ReadableStream<Uint8Array>): AsyncGenerator<string, never> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of stream) {
    rest += decoder.decode(chunk, { stream: true });
    for (let end = rest.indexOf("\n"); end >= 0; end = rest.indexOf("\n")) {
      yield rest.slice(0, end);
      rest = rest.slice(end + 1);
    }
  }
  throw new Error("the process ended its output");
}

/**
 * Starts a Bun process that runs the body. The Store that it has opened last stays in `globalThis.lastStore`, or an
 * idle collection would close it if the test is slow.
 */
export function startProcess<A extends Json[]>(body: Body<A>, ...args: A): Child {
  const code = `
    const plasmid = await import(${JSON.stringify(INDEX)});
    const { Segment } = await import(${JSON.stringify(SEGMENT)});
    const { open } = plasmid.Store;
    plasmid.Store.open = (...args) => (globalThis.lastStore = open(...args));
    const heard = (async function* () { for await (const line of console) yield line; })();
    const say = line => { require("node:fs").writeSync(1, (typeof line === "string" ? line : JSON.stringify(line)) + "\\n"); };
    const hear = async () => (await heard.next()).value;
    await (${body})({ plasmid, Segment, say, hear }, ...${JSON.stringify(args)});
  `;
  return new Child([process.execPath, "-e", code]);
}

/** A Worker that runs a body. `say` posts a message to it, `hear` reads one from it. */
export function startWorker<A extends Json[]>(body: Body<A>, ...args: A): WorkerChild {
  return new WorkerChild(`
    const heard = [], waiting = [];
    self.onmessage = ({ data }) => { const w = waiting.shift(); if (w) w(data); else heard.push(data); };
    const plasmid = await import(${JSON.stringify(INDEX)});
    const { Segment } = await import(${JSON.stringify(SEGMENT)});
    const say = (line, transfer) => postMessage(line, transfer ?? []);
    const hear = () => heard.length ? Promise.resolve(heard.shift()) : new Promise(done => waiting.push(done));
    await (${body})({ plasmid, Segment, say, hear }, ...${JSON.stringify(args)});
  `);
}

/** See `startWorker`. */
export class WorkerChild {
  readonly worker: Worker;
  readonly #said: unknown[] = [];
  readonly #waiting: { resolve: (message: unknown) => void; reject: (error: Error) => void }[] = [];

  constructor(code: string) {
    const url = URL.createObjectURL(new Blob([code], { type: "application/javascript" }));
    this.worker = new Worker(url);
    this.worker.onmessage = ({ data }) => {
      const first = this.#waiting.shift();
      if (first === undefined) this.#said.push(data);
      else first.resolve(data);
    };
    this.worker.onerror = event => {
      for (const { reject } of this.#waiting.splice(0)) reject(new Error(event.message));
    };
  }

  next<T = unknown>(): Promise<T> {
    if (this.#said.length > 0) return Promise.resolve(this.#said.shift() as T);
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve: resolve as (message: unknown) => void, reject });
    });
  }

  send(message: unknown, transfer: Bun.Transferable[] = []): void {
    this.worker.postMessage(message, transfer);
  }

  async end(): Promise<void> {
    const closed = new Promise(resolve => this.worker.addEventListener("close", resolve, { once: true }));
    this.worker.terminate();
    await closed;
  }
}
