import { PlatformError } from "../base/errors.ts";
import type { Obstacle } from "../runtime/process.ts";
import { interpreterOf } from "./elf.ts";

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

/** @throws PlatformError if there is an obstacle. */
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
