import { mkdirSync, renameSync, rmSync, statSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { coreSources, FLAGS, LINK_FLAGS } from "../../src/native/compile.ts";
import { buildMemoryCore, MEMORY_CORE } from "../build/memory-core.ts";
import { exitOnSetupError, installPackages } from "../build/setup.ts";
import { run, tail } from "../command.ts";
import { root } from "../paths.ts";
import { findZig } from "../tools/zig.ts";

/** The supported platforms and their zig target names. glibc 2.17 is the oldest that Bun runs on. */
export const TARGETS = {
  "linux-x64-glibc": "x86_64-linux-gnu.2.17",
  "linux-arm64-glibc": "aarch64-linux-gnu.2.17",
  "linux-x64-musl": "x86_64-linux-musl",
  "linux-arm64-musl": "aarch64-linux-musl",
} as const;

export type TargetName = keyof typeof TARGETS;

/** The zig target of each packaged library. There is no musl build, because the glibc build also runs on musl. */
export const CORES = {
  "linux-x64": TARGETS["linux-x64-glibc"],
  "linux-arm64": TARGETS["linux-arm64-glibc"],
} as const;

export type CoreName = keyof typeof CORES;

/** The core that runs on a platform. */
export function coreFor(target: TargetName): CoreName {
  return target.startsWith("linux-x64-") ? "linux-x64" : "linux-arm64";
}

export function prebuiltLibrary(name: CoreName | TargetName): string {
  return join(root, "prebuilds", name, "libplasmid.so");
}

/** Nothing unwinds through the core, and without symbols its frames say little. The tables are a tenth of its size. */
const NO_UNWIND_TABLES = ["-fno-asynchronous-unwind-tables", "-fno-unwind-tables"];

/** Builds a core reproducibly with zig, which ships the headers of every C library. */
export async function prebuild(zig: string, core: CoreName, library: string = prebuiltLibrary(core)): Promise<void> {
  const sources = coreSources(join(root, "csrc")).filter(path => path.endsWith(".c"));
  const temporary = `${library}.${process.pid}`;
  const loader = `${temporary}.loader.so`;
  const link = async (...args: string[]) => {
    const { code, output } = await run([zig, "cc", "-target", CORES[core], ...FLAGS, "-shared", "-s", ...args]);
    if (code !== 0) throw new Error(`the core cannot be built for ${core}:\n${tail(output, 30)}`);
  };
  mkdirSync(dirname(library), { recursive: true });
  try {
    // Keep the library loadable on both glibc and musl. On x64, thread-local variables need __tls_get_addr, and linking
    // it normally would add a dependency on glibc's loader, which musl lacks. So link against a stub named libm, a
    // library that both have. At run time, both loaders find the symbol whichever library defines it.
    await link("-nostdlib", "-fno-stack-protector", "-Wl,-soname,libm.so.6", "-o", loader, "scripts/release/tls.c");
    await link(
      ...[...NO_UNWIND_TABLES, "-Wl,--build-id=none", ...LINK_FLAGS, "-Icsrc", "-Icsrc/include", "-o", temporary],
      ...sources.map(path => relative(root, path)),
      loader,
    );
  } finally {
    rmSync(loader, { force: true });
  }
  // Rename instead of overwriting, because running processes may have the old file mapped.
  renameSync(temporary, library);
}

if (import.meta.main) {
  // Packing, which comes next, bundles the dependencies.
  await installPackages().catch(exitOnSetupError);
  const zig = await findZig();
  if (typeof zig !== "string") {
    console.error(zig.missing);
    process.exit(1);
  }
  for (const core of Object.keys(CORES) as CoreName[]) {
    await prebuild(zig, core);
    console.log(`${core.padEnd(12)} ${statSync(prebuiltLibrary(core)).size} bytes`);
  }
  await buildMemoryCore(zig);
  console.log(`${"memory".padEnd(12)} ${statSync(MEMORY_CORE).size} bytes`);
}
