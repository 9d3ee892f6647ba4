/** `Bun.spawn` and `Bun.spawnSync` for Node.js, as far as specs use them. */
import type { StdioOptions } from "node:child_process";
import type { Readable } from "node:stream";
import { transform } from "./transform.ts";

const builtin = process.getBuiltinModule;

type Stream = "pipe" | "inherit" | "ignore" | number | Uint8Array;

interface Options {
  cwd?: string;
  env?: NodeJS.ProcessEnv;
  stdin?: Stream;
  stdout?: Stream;
  stderr?: Stream;
  stdio?: Stream[];
}

/** Without these, a child could not load TypeScript. */
const { NODE_OPTIONS, NODE_COMPILE_CACHE, PLASMID_TEST_NODE_CODE, PLASMID_TEST_BUN } = process.env;

/** Node.js exits if nothing can settle a top-level await. The package's own waits must prevent that themselves. */
const keptAlive = (code: string): string =>
  code.replaceAll("await new Promise(() => {})", "await new Promise(() => setInterval(() => {}, 1e9))");

/** Adapts a command in which `process.execPath` is meant to be Bun. The CLI and the bundler do run on Bun. */
function commandOf(words: readonly string[]): [string, string[]] {
  const adapted = [...words];
  const at = words.indexOf(process.execPath);
  const first = at < 0 ? "" : (words[at + 1] ?? "");
  if (first === "-e")
    adapted.splice(at + 1, 2, "--input-type=module", "-e", transform(keptAlive(words[at + 2]!)), "--");
  else if (first === "test") adapted.splice(at + 1, 0, `${import.meta.dirname}/run.ts`);
  else if (first === "build") adapted[at] = PLASMID_TEST_BUN!;
  // A server's workers run modules whose text is part of a transformed spec.
  else if (first.includes("/src/cli/")) adapted.splice(at, 1, PLASMID_TEST_BUN!, "--define=$Bun:Bun");
  return [adapted[0]!, adapted.slice(1)];
}

function optionsOf(options: Options, defaultStderr: Stream) {
  const { stdin = "ignore", stdout = "pipe", stderr = defaultStderr } = options;
  const streams = options.stdio ?? [stdin, stdout, stderr];
  return {
    ...options,
    env: {
      NODE_OPTIONS,
      NODE_COMPILE_CACHE,
      PLASMID_TEST_NODE_CODE,
      PLASMID_TEST_BUN,
      ...(options.env ?? process.env),
    },
    input: streams[0] instanceof Uint8Array ? streams[0] : undefined,
    stdio: streams.map(stream => (stream instanceof Uint8Array ? "pipe" : stream)) as StdioOptions,
  };
}

/** Reads eagerly, as Bun does. Node.js discards what nobody has begun to read when the process exits. */
function webStream(stream: Readable | null) {
  if (stream === null) return undefined;
  let isCancelled = false;
  const web = new ReadableStream<Uint8Array>({
    start(controller) {
      stream.on("data", (chunk: Buffer) => isCancelled || controller.enqueue(new Uint8Array(chunk)));
      stream.on("close", () => isCancelled || controller.close());
    },
    cancel() {
      isCancelled = true;
    },
  });
  const text = async () => Buffer.concat(await Array.fromAsync(web)).toString();
  return Object.assign(web, { text, json: async (): Promise<unknown> => JSON.parse(await text()) });
}

export function spawn(words: readonly string[], given: Options = {}) {
  const options = optionsOf(given, "inherit");
  const child = builtin("node:child_process").spawn(...commandOf(words), options);
  const stdin = child.stdin && Object.assign(child.stdin, { flush: () => 0 }).on("error", () => {});
  if (options.input !== undefined) stdin!.end(options.input);
  const exited = new Promise<number>(resolve =>
    child.on("exit", (code, signal) => resolve(code ?? 128 + builtin("node:os").constants.signals[signal!])),
  );
  return {
    pid: child.pid,
    stdin,
    stdout: webStream(child.stdout),
    stderr: webStream(child.stderr),
    exited,
    get exitCode() {
      return child.exitCode;
    },
    get signalCode() {
      return child.signalCode;
    },
    kill: (signal?: NodeJS.Signals) => void child.kill(signal),
    unref: () => child.unref(),
    async [Symbol.asyncDispose]() {
      child.kill();
      await exited;
    },
  };
}

export function spawnSync(words: readonly string[], given: Options = {}) {
  const options = { ...optionsOf(given, "pipe"), maxBuffer: 2 ** 30 };
  const { status, signal, stdout, stderr } = builtin("node:child_process").spawnSync(...commandOf(words), options);
  return { exitCode: status, signalCode: signal ?? undefined, success: status === 0, stdout, stderr };
}
