import { cpus, release } from "node:os";

/** Identifies the machine by its CPUs and kernel. */
export function machineName(): string {
  return `${cpus().length} x ${cpus()[0]?.model.trim()}, Linux ${release()}`;
}

/** Strips the kernel version, so that a kernel upgrade does not count as a different machine. */
export function withoutKernel(machine: string): string {
  return machine.replace(/, Linux \S+$/, "");
}
