/** Identifies a process that uses a store. Containers can share a store, so a pid alone can be ambiguous. */
export interface ProcessId {
  /** The process id, as the process itself sees it. */
  pid: number;
  /** Set if the process is in another pid namespace, such as a container's, so its pid is not valid here. */
  elsewhere?: true;
  /** Set together with `elsewhere`: the inode number of that namespace, as `lsns --type pid` lists it. */
  pidNamespace?: number;
}

/** PID_MAX_LIMIT of Linux. */
const PID_LIMIT = 2 ** 22;

/** `pidNamespace` is 0 or undefined for this process's own namespace. */
export function processId(pid: number, pidNamespace: number | undefined): ProcessId {
  return pidNamespace ? { pid, elsewhere: true, pidNamespace } : { pid };
}

/** Returns a number that is unique among running processes: the pid, or above all pids for another namespace. */
export function processKey({ pid, pidNamespace = 0 }: ProcessId): number {
  // Dropping the top bit, which every namespace's inode number has, keeps the result a safe integer.
  return (pidNamespace & 0x7fff_ffff) * PID_LIMIT + pid;
}

export function isThisProcess({ pid, elsewhere }: ProcessId): boolean {
  return pid === process.pid && !elsewhere;
}

/** Formats a process for a message or a table: `7`, or `7 in another pid namespace (4026532201)`. */
export function pidLabel({ pid, pidNamespace }: ProcessId): string {
  return pidNamespace ? `${pid} in another pid namespace (${pidNamespace})` : String(pid);
}
