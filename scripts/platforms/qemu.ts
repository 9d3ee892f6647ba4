import { existsSync } from "node:fs";
import { join } from "node:path";
import { run } from "../command.ts";
import { root } from "../paths.ts";
import { installFromConda } from "../tools/conda.ts";
import { CROSS_ROOT, DEBIAN_QEMU } from "../tools/programs.ts";
import { MissingError, requireProgram } from "./missing.ts";

/**
 * The conda package of the QEMU that runs Bun; it includes an arm64 C library. Bun needs QEMU 8 or newer, because older
 * versions reject the zero-length `mprotect` that Bun uses for resizable buffers.
 */
const PACKAGE = "qemu-execve-aarch64=10.2.2";
const PREFIX = join(root, "build", "qemu");
const QEMU_FOR_BUN = join(PREFIX, "bin", "qemu-execve-aarch64");

export interface Emulator {
  /** The command prefixes that run Bun (`startBun`) and the C tests (`startCore`) under arm64 emulation. */
  startBun: string[];
  startCore: string[];
  env: Record<string, string>;
}

/** Returns the variables with which QEMU finds the C++ libraries that Node.js needs, which its conda package lacks. */
export async function findNodeLibraries(): Promise<Record<string, string>> {
  await requireProgram("libstdc++ for arm64");
  return { QEMU_LD_PREFIX: CROSS_ROOT };
}

/** Installs QEMU with micromamba. The C tests use Debian's older version. */
export async function findEmulator(): Promise<Emulator> {
  await requireProgram("qemu");
  if (!existsSync(QEMU_FOR_BUN)) {
    const failure = await installFromConda(PACKAGE, PREFIX);
    if (failure !== undefined) throw new MissingError(`QEMU for arm64 is missing: ${failure}`);
  }
  const start = (qemu: string) => ["unshare", "-Urm", "sh", join(import.meta.dir, "emulate.sh"), qemu];
  const { code, output } = await run([...start(QEMU_FOR_BUN), "true"]);
  if (code !== 0) throw new MissingError(`programs for arm64 cannot be started in a user namespace:\n${output}`);
  return {
    startBun: start(QEMU_FOR_BUN),
    // QEMU 10 would kill a forked process that starts a thread.
    startCore: start(DEBIAN_QEMU),
    env: { QEMU_LD_PREFIX: join(PREFIX, "aarch64-conda-linux-gnu", "sysroot") },
  };
}
