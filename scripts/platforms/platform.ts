import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { OLDEST_BUN } from "../../src/runtime/process/process.ts";
import { run, tail } from "../command.ts";
import { root } from "../paths.ts";
import { coreFor, prebuild, TARGETS, type TargetName } from "../release/prebuild.ts";
import { findZig } from "../tools/zig.ts";
import { installBun, PLATFORMS_DIRECTORY } from "./bun.ts";
import { MissingError, requireProgram } from "./missing.ts";
import { linkLibstdcxx } from "./musl.ts";
import { findEmulator } from "./qemu.ts";

/** A non-native platform to run tests on. */
export interface Platform {
  name: TargetName;
  /** The directory with its compiler, core and C tests. */
  directory: string;
  /** A C compiler for the platform. */
  compiler: string;
  env: Record<string, string>;
  /** Additional environment variables for Bun only. */
  bunEnv: Record<string, string>;
  /** The emulator command to put in front of a C test's executable; empty if the tests run natively. */
  startCore: string[];
  /** The command that starts Bun. Undefined for arm64 with musl, which runs only statically linked C tests. */
  bun?: string[];
  isEmulated: boolean;
}

/** Installs the tools for a platform, and builds the core for it. Throws a MissingError if that is impossible here. */
export async function preparePlatform(name: TargetName): Promise<Platform> {
  const zig = await findZig();
  if (typeof zig !== "string") throw new MissingError(zig.missing);
  const directory = join(PLATFORMS_DIRECTORY, name);
  const core = join(directory, "libplasmid.so");
  await prebuild(zig, coreFor(name), core);
  const compiler = writeCompiler(zig, name, directory);
  const env = { PLASMID_LIBRARY: core, CC: compiler };
  if (name === "linux-x64-musl") {
    await requireProgram("musl");
    await linkLibstdcxx(compiler, directory);
    const bun = [await installBun("@oven/bun-linux-x64-musl", OLDEST_BUN)];
    // Set the library path only for Bun, because glibc executables would also load this libstdc++ and fail.
    const bunEnv = { LD_LIBRARY_PATH: directory };
    return { name, directory, compiler, env, bunEnv, startCore: [], bun, isEmulated: false };
  }
  const { startBun, startCore, env: emulated } = await findEmulator();
  const platform = { name, directory, compiler, env: { ...env, ...emulated }, bunEnv: {}, startCore, isEmulated: true };
  if (name === "linux-arm64-musl") return platform;
  return { ...platform, bun: [...startBun, await installBun("@oven/bun-linux-aarch64", OLDEST_BUN)] };
}

/** Writes a cross-compiler wrapper script, because tests that compile C expect a single command. */
function writeCompiler(zig: string, name: TargetName, directory: string): string {
  const path = join(directory, "cc");
  mkdirSync(directory, { recursive: true });
  // With -O0, zig adds sanitizer checks, whose library is missing if the link step has another level.
  writeFileSync(path, `#!/bin/sh\nexec '${zig}' cc -target ${TARGETS[name]} -fno-sanitize=undefined "$@"\n`);
  chmodSync(path, 0o755);
  return path;
}

/** Builds C tests for a platform in a directory. */
export async function buildCoreTests(platform: Platform, directory: string, targets: readonly string[]): Promise<void> {
  const isArm = platform.name.includes("arm64");
  const steps = [
    [
      ...["-S", root, "-B", directory, "-DCMAKE_BUILD_TYPE=Release", "-DCMAKE_SYSTEM_NAME=Linux"],
      `-DCMAKE_SYSTEM_PROCESSOR=${isArm ? "aarch64" : "x86_64"}`,
      `-DCMAKE_C_COMPILER=${platform.compiler}`,
      `-DCMAKE_CROSSCOMPILING_EMULATOR=${platform.startCore.join(";")}`,
      // Link dynamically for x64 musl, where zig's default is static: a static executable cannot load a library at run
      // time.
      `-DCMAKE_EXE_LINKER_FLAGS=${platform.name === "linux-x64-musl" ? "-dynamic" : ""}`,
    ],
    ["--build", directory, "-j", String(availableParallelism()), "--target", ...targets],
  ];
  for (const step of steps) {
    // Disable ccache: it does not recognize zig, which has its own cache anyway.
    const { code, output } = await run(["cmake", ...step], { env: { CMAKE_C_COMPILER_LAUNCHER: "" } });
    if (code !== 0) throw new Error(`cmake failed for ${platform.name}:\n${tail(output, 30)}`);
  }
}
