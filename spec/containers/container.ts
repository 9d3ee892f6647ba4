/** Emulates containers with Linux namespaces. That needs root, so the specs that use it skip elsewhere. */
import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import type { Calls } from "./program.ts";

const UNSHARE = ["setpriv", "--pdeathsig", "KILL", "unshare", "--fork", "--kill-child"];

/** The words before a command that runs as pid 1 of a new pid namespace. */
export const OWN_PIDS = [...UNSHARE, "--pid", "--mount-proc"];

/** Like `OWN_PIDS`, but /proc still shows the pids of the machine. */
export const OWN_PIDS_WITHOUT_PROC = [...UNSHARE, "--pid"];

/** Shifts the monotonic and the boot clock. */
export const shiftedBy = (seconds: number) => [...UNSHARE, "--time", `--monotonic=${seconds}`, `--boottime=${seconds}`];

/** Mounts /proc as systemd does for `ProcSubset=pid` and `ProtectProc=invisible`. */
export const PROC_SUBSET = [
  ...["unshare", "--mount", "sh", "-c"],
  'mount -t proc -o subset=pid,hidepid=invisible proc /proc && test ! -e /proc/uptime && exec "$@"',
  "sh",
];

export function isAllowed(launcher: readonly string[]): boolean {
  return Bun.which(launcher[0]!) !== null && Bun.spawnSync([...launcher, "true"]).success;
}

/** Starts program.ts on the stores in `directory`. It takes one call at a time. */
export function startProgram(launcher: readonly string[], directory: string, env: Record<string, string> = {}) {
  let answer = Promise.withResolvers<unknown>();
  const child = Bun.spawn([...launcher, process.execPath, join(import.meta.dir, "program.ts"), directory], {
    env: { ...process.env, ...env },
    ipc: ({ result, error }) => (error === undefined ? answer.resolve(result) : answer.reject(new Error(error))),
  });
  /** The program's pid outside of its namespace. */
  const outerPid = () => Number(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8"));
  return {
    call<Name extends keyof Calls>(name: Name, ...args: Parameters<Calls[Name]>) {
      answer = Promise.withResolvers();
      child.send([name, ...args]);
      const exited = child.exited.then(() => Promise.reject(new Error(`the program exited in ${name}`)));
      return Promise.race([answer.promise, exited]) as Promise<Awaited<ReturnType<Calls[Name]>>>;
    },
    /** The `ProcessId` by which other namespaces know the program, if it has its own pid namespace. */
    id: () => ({ pid: 1, elsewhere: true as const, pidNamespace: statSync(`/proc/${outerPid()}/ns/pid`).ino }),
    async kill() {
      process.kill(outerPid(), "SIGKILL");
      await child.exited;
    },
    async [Symbol.asyncDispose]() {
      if (child.exitCode === null && child.signalCode === null) child.send(["exit"]);
      await child.exited;
    },
  };
}
