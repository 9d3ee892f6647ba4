import { closeSync, openSync, readSync } from "node:fs";
import { attempt } from "../base/attempt.ts";
import { PlatformError } from "../base/errors.ts";
import type { Obstacle } from "../runtime/process/process.ts";

const PT_INTERP = 3;
/** Upper bound on the length of a loader's path. */
const MAX_PATH_BYTES = 4096;

/** A platform on which the core runs. */
export interface Target {
  readonly os: string;
  readonly arch: string;
  readonly libc: "glibc" | "musl";
}

/**
 * Returns the platform of this process.
 *
 * @throws PlatformError if it is not Linux on x64 or arm64.
 */
export function hostTarget(os: string = process.platform, arch: string = process.arch): Target {
  if (os !== "linux" || (arch !== "x64" && arch !== "arm64")) {
    throw new PlatformError(
      `plasmid needs Linux on x64 or arm64, but this is ${os} on ${arch}`,
      {},
      "Run it in a Linux container or virtual machine.",
    );
  }
  return { os, arch, libc: isMusl() ? "musl" : "glibc" };
}

export function checkRuntime(obstacle: Obstacle | undefined): void {
  if (obstacle !== undefined) throw new PlatformError(obstacle.what, {}, obstacle.advice);
}

/** Returns a name like `linux-x64-glibc`. A locally compiled core runs only with the C library it was built for. */
export function targetName(target: Target): string {
  return `${packagedName(target)}-${target.libc}`;
}

/** Returns `linux-x64` or `linux-arm64`. The prebuilt cores run with both glibc and musl. */
export function packagedName({ os, arch }: Target): string {
  return `${os}-${arch}`;
}

/** Whether this process uses musl. Checks the executable's loader, because both C libraries may be installed. */
function isMusl(): boolean {
  return interpreterOf("/proc/self/exe")?.includes("/ld-musl-") === true;
}

/**
 * Returns the dynamic loader of a 64-bit ELF executable, such as `/lib64/ld-linux-x86-64.so.2`, or undefined if it has
 * none or cannot be read.
 */
export function interpreterOf(program: string): string | undefined {
  const file = attempt(() => openSync(program, "r"));
  if (file === undefined) return undefined;
  try {
    const read = (at: number, bytes: number) => {
      const view = Buffer.alloc(bytes);
      return view.subarray(0, readSync(file, view, 0, bytes, at));
    };
    const header = read(0, 64);
    if (header.length < 64 || header.readUInt32BE(0) !== 0x7f454c46) return undefined;
    const size = header.readUInt16LE(54);
    const table = read(Number(header.readBigUInt64LE(32)), size * header.readUInt16LE(56));
    for (let at = 0; at + size <= table.length; at += size) {
      if (table.readUInt32LE(at) !== PT_INTERP) continue;
      const bytes = Math.min(Number(table.readBigUInt64LE(at + 32)), MAX_PATH_BYTES);
      return read(Number(table.readBigUInt64LE(at + 8)), bytes)
        .toString("latin1")
        .split("\0")[0];
    }
    return undefined;
  } catch {
    return undefined;
  } finally {
    closeSync(file);
  }
}
