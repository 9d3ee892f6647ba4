/** Finds the processes that a command has started, to explain a timeout. It finds none on a system without /proc. */
import { existsSync, readdirSync, readFileSync } from "node:fs";

export interface LiveProcess {
  pid: number;
  parent: number;
  group: number;
  /** The kernel's letter, such as `S` for sleeping or `T` for stopped. */
  state: string;
}

const MAX_LISTED = 30;
const MAX_COMMAND_LENGTH = 200;

/** Returns "" if the process has exited meanwhile. */
function readProc(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "utf8");
  } catch {
    return "";
  }
}

function allProcesses(): LiveProcess[] {
  const pids = existsSync("/proc") ? readdirSync("/proc").map(Number).filter(Number.isInteger) : [];
  return pids.flatMap(pid => {
    const [, state, parent, group] = /.*\) (\w) (\d+) (\d+)/s.exec(readProc(pid, "stat")) ?? [];
    return state === undefined || state === "Z" ? [] : [{ pid, parent: Number(parent), group: Number(group), state }];
  });
}

/** Returns `leader` (this process or a child), the group that it leads, which has its orphans, and their descendants. */
export function processesOf(leader: number): LiveProcess[] {
  const all = allProcesses();
  // After a child has exited, an unrelated process can get its id.
  const isOurs = all.every(({ pid, parent }) => pid !== leader || pid === process.pid || parent === process.pid);
  const found = new Set(all.filter(({ pid, group }) => isOurs && (pid === leader || group === leader)));
  // A Set also iterates over the elements that are added meanwhile.
  for (const { pid } of found) for (const other of all) if (other.parent === pid) found.add(other);
  return [...found];
}

/** Lists `processesOf(leader)`, each with its state, the kernel function in which it waits, and its command. */
export function describeProcesses(leader: number): string {
  const lines = processesOf(leader).map(({ pid, parent, state }) => {
    const command = readProc(pid, "cmdline").replace(/[\0\s]+/g, " ");
    const waitsIn = readProc(pid, "wchan").replace(/^0$/, "");
    return `  ${pid} (parent ${parent}, ${`${state} ${waitsIn}`.trim()}): ${command.trim().slice(0, MAX_COMMAND_LENGTH)}`;
  });
  if (lines.length > MAX_LISTED) lines.splice(MAX_LISTED, lines.length, `  and ${lines.length - MAX_LISTED} more`);
  return lines.length === 0 ? "no process is alive\n" : `still alive:\n${lines.join("\n")}\n`;
}

/** Kills `processesOf(leader)`. */
export function killProcesses(leader: number): void {
  const pids = processesOf(leader).map(({ pid }) => pid);
  // The group also has the processes that have started since.
  if (pids.length > 0 || !existsSync("/proc")) pids.push(-leader);
  for (const pid of pids) {
    try {
      process.kill(pid, "SIGKILL");
    } catch {
      // It has already exited.
    }
  }
}
