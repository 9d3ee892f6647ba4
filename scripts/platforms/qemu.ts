import { existsSync } from "node:fs";
import { join } from "node:path";
import { run } from "../command.ts";
import { root } from "../paths.ts";
import { installFromConda } from "../tools/conda.ts";
import { MissingError, requirePackages } from "./missing.ts";

/**
 * The conda package of the QEMU that runs Bun; it includes an arm64 C library. Bun needs QEMU 8 or newer, because older
 * versions reject the zero-length `mprotect` that Bun uses for resizable buffers.
 */
const PACKAGE = "qemu-execve-aarch64=10.2.2";
const PREFIX = join(root, "build", "qemu");
const QEMU_FOR_BUN = join(PREFIX, "bin", "qemu-execve-aarch64");

/** Debian's older QEMU, which runs the C tests. QEMU 10 would kill a forked process that starts a thread. */
const QEMU_FOR_CORE = "/usr/bin/qemu-aarch64-static";

export interface Emulator {
  /** The command prefixes that run Bun (`startBun`) and the C tests (`startCore`) under arm64 emulation. */
  startBun: string[];
  startCore: string[];
  env: Record<string, string>;
}

/** Debian's libraries for arm64. Node.js needs those of C++, which QEMU's conda package lacks. */
const CROSS_ROOT = "/usr/aarch64-linux-gnu";

/** Installs the libraries that Node.js needs under emulation. Returns the variables with which QEMU finds them. */
export async function findNodeLibraries(): Promise<Record<string, string>> {
  const libraries = ["libstdc++.so.6", "libatomic.so.1"].map(name => join(CROSS_ROOT, "lib", name));
  await requirePackages(["libstdc++6-arm64-cross", "libatomic1-arm64-cross"], libraries);
  return { QEMU_LD_PREFIX: CROSS_ROOT };
}

/** Installs QEMU with micromamba, and another version of it from Debian. */
export async function findEmulator(): Promise<Emulator> {
  if (!existsSync(QEMU_FOR_BUN)) {
    const failure = await installFromConda(PACKAGE, PREFIX);
    if (failure !== undefined) throw new MissingError(`QEMU for arm64 is missing: ${failure}`);
  }
  await requirePackages(["qemu-user-static"], [QEMU_FOR_CORE]);
  const start = (qemu: string) => ["unshare", "-Urm", "sh", join(import.meta.dir, "emulate.sh"), qemu];
  const { code, output } = await run([...start(QEMU_FOR_BUN), "true"]);
  if (code !== 0) throw new MissingError(`programs for arm64 cannot be started in a user namespace:\n${output}`);
  return {
    startBun: start(QEMU_FOR_BUN),
    startCore: start(QEMU_FOR_CORE),
    env: { QEMU_LD_PREFIX: join(PREFIX, "aarch64-conda-linux-gnu", "sysroot") },
  };
}
