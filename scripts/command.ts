import { AsyncLocalStorage } from "node:async_hooks";
import { root } from "./paths.ts";
import { describeProcesses, killProcesses } from "./support/processes.ts";

export interface CommandResult {
  code: number;
  /** Standard output and standard error, in that order. */
  output: string;
  /** CPU seconds used by the process and the children it waited for. */
  cpuS?: number;
}

interface RunOptions {
  /** The working directory. Default: the checkout. */
  cwd?: string;
  env?: Record<string, string | undefined>;
  /** Kills the process and its descendants after this time. */
  timeoutMs?: number;
  /** Whenever standard output has been silent for this time, adds the processes that are alive to the output. */
  silenceMs?: number;
  /**
   * Kills the child when aborted. A caller that passes a signal must handle Ctrl-C itself; by default, Ctrl-C exits.
   */
  signal?: AbortSignal;
}

/** Adds up the CPU time of the commands that start within `cpuMeter.run`. */
export const cpuMeter = new AsyncLocalStorage<{ cpuS: number }>();

/** Runs a command to completion, without a terminal or stdin. */
export async function run(
  command: string[],
  { cwd = root, env = {}, timeoutMs, silenceMs, signal }: RunOptions = {},
): Promise<CommandResult> {
  const child = Bun.spawn(command, {
    cwd,
    env: { ...process.env, ...env },
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
    // Use a new process group, so that one signal kills all descendants.
    detached: true,
  });
  const killGroup = () => killProcesses(child.pid);
  const interrupted = (name: NodeJS.Signals) => process.exit(name === "SIGINT" ? 130 : 143);
  process.prependOnceListener("exit", killGroup);
  if (signal === undefined) process.once("SIGINT", interrupted).once("SIGTERM", interrupted);
  else {
    signal.addEventListener("abort", killGroup, { once: true });
    if (signal.aborted) killGroup();
  }
  let [stdout, beforeSilence, silences] = ["", "", 0];
  let timeoutReport: string | undefined;
  const timer = startTimer(timeoutMs, seconds => {
    timeoutReport = `did not end within ${seconds} s; ${describeProcesses(child.pid)}`;
    killGroup();
  });
  const silence = startTimer(silenceMs, seconds => {
    // Only the latest list stays, so that lists cannot crowd out the command's own output.
    silences++;
    stdout = `${beforeSilence}no output for ${Number((seconds * silences).toFixed(2))} s; ${describeProcesses(child.pid)}`;
    silence?.refresh();
  });
  const readStdout = async (): Promise<void> => {
    for await (const text of child.stdout.pipeThrough(new TextDecoderStream())) {
      stdout += text;
      [beforeSilence, silences] = [stdout, 0];
      silence?.refresh();
    }
  };

  const [stderr, code] = await Promise.all([child.stderr.text(), child.exited, readStdout()]);
  clearTimeout(timer);
  clearTimeout(silence);
  process.off("SIGINT", interrupted).off("SIGTERM", interrupted).off("exit", killGroup);
  signal?.removeEventListener("abort", killGroup);
  const cpuS = Number(child.resourceUsage()?.cpuTime.total ?? 0) / 1e6;
  const meter = cpuMeter.getStore();
  if (meter !== undefined) meter.cpuS += cpuS;
  // The process's own output does not show why it was killed.
  const reason = timeoutReport ?? (child.signalCode ? `ended by ${child.signalCode}\n` : "");
  return { code, cpuS, output: stdout + stderr + reason };
}

function startTimer(ms: number | undefined, onTime: (seconds: number) => void): NodeJS.Timeout | undefined {
  return ms === undefined ? undefined : setTimeout(() => onTime(ms / 1000), ms);
}

/** Runs a script in the foreground and returns its exit code. */
export async function runInForeground(script: string, args: string[]): Promise<number> {
  const child = Bun.spawn([process.execPath, script, ...args], {
    cwd: root,
    stdio: ["inherit", "inherit", "inherit"],
  });
  // Forward termination signals to the child, and wait for it to clean up. SIGINT is forwarded only without a terminal:
  // a terminal already sends it to both processes, and a second one would interrupt the cleanup.
  process.on("SIGINT", () => {
    if (!process.stdin.isTTY) child.kill("SIGINT");
  });
  process.on("SIGTERM", () => child.kill("SIGTERM"));
  process.on("SIGHUP", () => child.kill("SIGHUP"));
  return await child.exited;
}

/** The last lines of some output, where most tools report errors. */
export function tail(text: string, lines: number): string {
  return text.trimEnd().split("\n").slice(-lines).join("\n");
}

const EXCERPT_LINES = 60;
const EXCERPT_COLUMNS = 2000;

/** Shortens long output to its start and end, since an error message may be at either. */
export function excerpt(text: string): string {
  const lines = text.trim().split("\n");
  const omitted = lines.length - 2 * EXCERPT_LINES;
  if (omitted > 0) lines.splice(EXCERPT_LINES, omitted, `… ${omitted} more lines …`);
  return lines.map(line => (line.length > EXCERPT_COLUMNS ? `${line.slice(0, EXCERPT_COLUMNS)}…` : line)).join("\n");
}
