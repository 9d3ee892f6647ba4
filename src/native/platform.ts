import { PlatformError } from "../base/errors.ts";
import { readOrEmpty } from "../base/system/cgroup.ts";
import type { Obstacle } from "../runtime/process/process.ts";

export function checkRuntime(obstacle: Obstacle | undefined): void {
  if (obstacle !== undefined) throw new PlatformError(obstacle.what, {}, obstacle.advice);
}

/** Returns `linux-x64` or `linux-arm64`. The prebuilt cores run with both glibc and musl. */
export function packagedName(): string {
  return `${process.platform}-${process.arch}`;
}

/** Returns a name like `linux-x64-glibc`. A locally compiled core runs only with the C library it was built for. */
export function targetName(): string {
  // Checks this process's mappings, because both C libraries may be installed. Outside Alpine, musl's loader is a link to
  // `libc.so`. The file of glibc has a version in its name.
  const isMusl = /\/(?:ld-musl-|libc\.so$)/m.test(readOrEmpty("/proc/self/maps"));
  return `${packagedName()}-${isMusl ? "musl" : "glibc"}`;
}
