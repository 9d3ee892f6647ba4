import { existsSync } from "node:fs";
import { join } from "node:path";
import { run } from "../command.ts";
import { root } from "../paths.ts";
import { installFromConda } from "../tools/conda.ts";
import { installDebianPackages } from "../tools/debian.ts";
import { MissingError } from "./missing.ts";

/**
 * The QEMU package for running Bun, which includes an arm64 C library. QEMU before version 8 rejects the zero-length
 * `mprotect` that Bun uses for resizable buffers.
 */
const PACKAGE = "qemu-execve-aarch64=10.2.2";
const PREFIX = join(root, "build", "qemu");
const QEMU_FOR_BUN = join(PREFIX, "bin", "qemu-execve-aarch64");

/** The C tests use Debian's QEMU instead, because version 10 kills a forked process that starts a thread. */
const QEMU_FOR_CORE = "/usr/bin/qemu-aarch64-static";

export interface Emulator {
  /** Command prefixes for running arm64 executables. */
  startBun: string[];
  startCore: string[];
  env: Record<string, string>;
}

/** Installs QEMU with micromamba, and another version of it from Debian. */
export async function findEmulator(): Promise<Emulator> {
  if (!existsSync(QEMU_FOR_BUN)) {
    const failure = await installFromConda(PACKAGE, PREFIX);
    if (failure !== undefined) throw new MissingError(`QEMU for arm64 is missing: ${failure}`);
  }
  if (!existsSync(QEMU_FOR_CORE)) await installDebianPackages(["qemu-user-static"]);
  if (!existsSync(QEMU_FOR_CORE)) throw new MissingError(`${QEMU_FOR_CORE} is missing: install qemu-user-static`);
  const start = (qemu: string) => ["unshare", "-Urm", "sh", join(import.meta.dir, "emulate.sh"), qemu];
  const { code, output } = await run([...start(QEMU_FOR_BUN), "true"]);
  if (code !== 0) throw new MissingError(`programs for arm64 cannot be started in a user namespace:\n${output}`);
  return {
    startBun: start(QEMU_FOR_BUN),
    startCore: start(QEMU_FOR_CORE),
    env: { QEMU_LD_PREFIX: join(PREFIX, "aarch64-conda-linux-gnu", "sysroot") },
  };
}
