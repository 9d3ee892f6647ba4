import { join } from "node:path";
import type { RecordedRow } from "../history/recording.ts";
import type { Row } from "../run/row.ts";
import type { RunDirectories } from "../run/run-directories.ts";
import { BENCH_DIRECTORY } from "./suite.ts";

/** The time limit for one benchmark in a quick run. Only a very busy machine exceeds it. */
const QUICK_TIMEOUT_MS = 300_000;
const TIMEOUT_MS = 1_200_000;

export interface BenchOptions {
  directories: RunDirectories;
  quick: boolean;
  signal: AbortSignal;
  onRow(row: RecordedRow): void;
  timeoutMs?: number;
  /** Extra arguments for the benchmark. */
  args?: readonly string[];
  /** The directory that contains the benchmarks. */
  from?: string;
}

/** Runs a benchmark in its own process, streaming its rows to `onRow`. Returns the failure reason, if any. */
export async function runBench(bench: string, options: BenchOptions): Promise<string | undefined> {
  const { directories, quick, signal, onRow, from = BENCH_DIRECTORY, args = [] } = options;
  const { timeoutMs = quick ? QUICK_TIMEOUT_MS : TIMEOUT_MS } = options;
  const [file, ...variant] = bench.split(":");
  const child = Bun.spawn([process.execPath, join(from, `${file}.ts`), ...variant, ...args], {
    env: {
      ...process.env,
      PLASMID_PERF_FOLDER: directories.memory,
      PLASMID_PERF_DISK_FOLDER: directories.disk,
      PLASMID_PERF_QUICK: quick ? "1" : "0",
    },
    stdio: ["ignore", "pipe", "inherit"],
    // Use a separate process group, so that one signal kills the benchmark and all of its children.
    detached: true,
  });
  let why: string | undefined;
  const stop = (reason?: string) => {
    why ??= reason;
    killGroup(child);
  };
  const onAbort = () => stop("interrupted");
  const onExit = () => stop();
  signal.addEventListener("abort", onAbort, { once: true });
  // Run before the other exit listeners, so that the benchmark is killed before they remove its directories.
  process.prependOnceListener("exit", onExit);
  const timer = setTimeout(() => stop(`timed out after ${timeoutMs / 1000} s`), timeoutMs);
  for await (const line of linesOf(child.stdout)) {
    const row = rowOf(line);
    if (row !== undefined) onRow({ bench, ...row });
    else stop(`printed a line that is not a row: ${line}`);
  }
  const code = await child.exited;
  clearTimeout(timer);
  signal.removeEventListener("abort", onAbort);
  process.off("exit", onExit);
  // Kill any child processes that the benchmark left behind.
  killGroup(child);
  return why ?? (code === 0 ? undefined : `exited with ${child.signalCode ?? code}`);
}

function rowOf(line: string): Row | undefined {
  try {
    const row: unknown = JSON.parse(line);
    return typeof row === "object" && row !== null && "what" in row ? (row as Row) : undefined;
  } catch {
    return undefined;
  }
}

async function* linesOf(stream: ReadableStream<Uint8Array>): AsyncGenerator<string, void> {
  const utf8 = new TextDecoder();
  let rest = "";
  for await (const chunk of stream) {
    const lines = (rest + utf8.decode(chunk, { stream: true })).split("\n");
    rest = lines.pop()!;
    yield* lines;
  }
  if (rest !== "") yield rest;
}

function killGroup(child: Bun.Subprocess): void {
  try {
    process.kill(-child.pid, "SIGKILL");
  } catch {
    // The group has already exited.
  }
}
