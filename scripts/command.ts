import { root } from "./paths.ts";

export interface CommandResult {
  code: number;
  /** Standard output and standard error, in that order. */
  output: string;
  /** Seconds of processor time, of the program and of those that it has waited for. */
  processorS?: number;
}

interface RunOptions {
  /** The working directory. Default: the checkout. */
  cwd?: string;
  env?: Record<string, string>;
  /** After this time, the program and the processes that it started are ended. */
  timeoutMs?: number;
  /** Ends the program when it aborts. With a signal, the caller handles Ctrl-C, which otherwise ends this process. */
  signal?: AbortSignal;
}

/** Runs a program to its end, without a terminal and without input. */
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
    // In its own process group, so that one signal ends all that it has started.
    detached: true,
  });
  const endGroup = () => {
    try {
      process.kill(-child.pid, "SIGKILL");
    } catch {
      // The whole group has already exited.
    }
  };
  const interrupted = (name: NodeJS.Signals) => process.exit(name === "SIGINT" ? 130 : 143);
  process.prependOnceListener("exit", endGroup);
  if (signal === undefined) process.once("SIGINT", interrupted).once("SIGTERM", interrupted);
  else {
    signal.addEventListener("abort", endGroup, { once: true });
    if (signal.aborted) endGroup();
  }
  let late = false;
  const timer = setTimeout(
    () => {
      late = true;
      endGroup();
    },
    timeoutMs ?? 2 ** 31 - 1,
  );

  const [stdout, stderr] = await Promise.all([child.stdout.text(), child.stderr.text()]);
  const code = await child.exited;
  clearTimeout(timer);
  process.off("SIGINT", interrupted).off("SIGTERM", interrupted).off("exit", endGroup);
  signal?.removeEventListener("abort", endGroup);
  const processorS = Number(child.resourceUsage()?.cpuTime.total ?? 0) / 1e6;
  return { code, processorS, output: stdout + stderr + epitaph(child.signalCode, late ? timeoutMs : undefined) };
}

/** Says why a program was ended, which its own output cannot. */
function epitaph(signal: NodeJS.Signals | number | null, timeoutMs: number | undefined): string {
  if (timeoutMs !== undefined) return `did not end within ${timeoutMs / 1000} s\n`;
  return signal ? `ended by ${signal}\n` : "";
}

/** Runs a script in the foreground and returns its exit code. */
export async function runInForeground(script: string, args: string[]): Promise<number> {
  const child = Bun.spawn([process.execPath, script, ...args], {
    cwd: root,
    stdio: ["inherit", "inherit", "inherit"],
  });
  // The child cleans up on these signals, so they are passed on and this process waits. A terminal sends SIGINT to both; a second one would
  // interrupt the clean-up.
  process.on("SIGINT", () => {
    if (!process.stdin.isTTY) child.kill("SIGINT");
  });
  process.on("SIGTERM", () => child.kill("SIGTERM"));
  process.on("SIGHUP", () => child.kill("SIGHUP"));
  return await child.exited;
}

/** The last lines of a text, where most programs report errors. */
export function tail(text: string, lines: number): string {
  return text.trimEnd().split("\n").slice(-lines).join("\n");
}

const EXCERPT_LINES = 60;
const EXCERPT_COLUMNS = 2000;

/** The start and the end of a long text. An error message may be at either. */
export function excerpt(text: string): string {
  const lines = text.trim().split("\n");
  const omitted = lines.length - 2 * EXCERPT_LINES;
  if (omitted > 0) lines.splice(EXCERPT_LINES, omitted, `… ${omitted} more lines …`);
  return lines.map(line => (line.length > EXCERPT_COLUMNS ? `${line.slice(0, EXCERPT_COLUMNS)}…` : line)).join("\n");
}
