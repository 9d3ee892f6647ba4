import { root } from "./paths.ts";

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
  env?: Record<string, string>;
  /** Kills the process and its descendants after this time. */
  timeoutMs?: number;
  /**
   * Kills the child when aborted. A caller that passes a signal must handle Ctrl-C itself; by default, Ctrl-C exits.
   */
  signal?: AbortSignal;
}

/** Runs a command to completion, without a terminal or stdin. */
export async function run(
  command: string[],
  { cwd = root, env = {}, timeoutMs, signal }: RunOptions = {},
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
  const killGroup = () => {
    try {
      process.kill(-child.pid, "SIGKILL");
    } catch {
      // The whole group has already exited.
    }
  };
  const interrupted = (name: NodeJS.Signals) => process.exit(name === "SIGINT" ? 130 : 143);
  process.prependOnceListener("exit", killGroup);
  if (signal === undefined) process.once("SIGINT", interrupted).once("SIGTERM", interrupted);
  else {
    signal.addEventListener("abort", killGroup, { once: true });
    if (signal.aborted) killGroup();
  }
  let timedOut = false;
  const timer = setTimeout(
    () => {
      timedOut = true;
      killGroup();
    },
    timeoutMs ?? 2 ** 31 - 1,
  );

  const [stdout, stderr] = await Promise.all([child.stdout.text(), child.stderr.text()]);
  const code = await child.exited;
  clearTimeout(timer);
  process.off("SIGINT", interrupted).off("SIGTERM", interrupted).off("exit", killGroup);
  signal?.removeEventListener("abort", killGroup);
  const cpuS = Number(child.resourceUsage()?.cpuTime.total ?? 0) / 1e6;
  return { code, cpuS, output: stdout + stderr + killReason(child.signalCode, timedOut ? timeoutMs : undefined) };
}

/** Describes why a process was killed, which its own output does not show. */
function killReason(signal: NodeJS.Signals | number | null, timeoutMs: number | undefined): string {
  if (timeoutMs !== undefined) return `did not end within ${timeoutMs / 1000} s\n`;
  return signal ? `ended by ${signal}\n` : "";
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
