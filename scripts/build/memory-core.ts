/** Builds the core for in-process stores: the same sources as WebAssembly, with csrc/platform/wasm as the OS layer. */
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { coreSources } from "../../src/native/compile.ts";
import { run, tail } from "../command.ts";
import { root } from "../paths.ts";
import { findZig } from "../tools/zig.ts";
import { compileWithWasmClang } from "./wasm-clang.ts";

/** The path of the WebAssembly core, which is the same in a checkout and in the package. */
export const MEMORY_CORE = join(root, "prebuilds", "memory", "plasmid.wasm");

const FLAGS = ["-Oz", "-std=c11", "-D_GNU_SOURCE", "-fvisibility=hidden"];

/** WebAssembly memory below this address is for malloc. Store files and arrays go above it (see `Instance`). */
const MALLOC_BYTES = 1 << 27;

const LINK = [
  ...["-mexec-model=reactor", "-s", "-Wl,--export-dynamic", "-Wl,--export=__stack_pointer"],
  ...[`-Wl,--initial-memory=${MALLOC_BYTES}`, "-Wl,-z,stack-size=1048576"],
];

const MEMORY_SECTION = 5;
const SHARED_WITH_MAXIMUM = 3;
/** 65,535 pages, in LEB128. */
const MAXIMUM = [0xff, 0xff, 0x03];

/**
 * Declares the module's only memory as shared, so that it grows without moving or detaching its views. The linker's
 * --shared-memory would also need a C library for threads.
 */
function withSharedMemory(module: Buffer): Buffer {
  for (let at = 8; at < module.length;) {
    const start = at++;
    let size = 0;
    for (let shift = 0, hasMore = true; hasMore; shift += 7) {
      size |= (module[at]! & 127) << shift;
      hasMore = module[at++]! > 127;
    }
    if (module[start] === MEMORY_SECTION && module[at + 1] === 0) {
      const limits = [1, SHARED_WITH_MAXIMUM, ...module.subarray(at + 2, at + size), ...MAXIMUM];
      const section = Buffer.from([MEMORY_SECTION, limits.length, ...limits]);
      return Buffer.concat([module.subarray(0, start), section, module.subarray(at + size)]);
    }
    at += size;
  }
  throw new Error("the WebAssembly core does not declare a memory without a maximum");
}

/**
 * Builds the WebAssembly core. Releases use zig, whose output is reproducible.
 *
 * @param zig the path of zig, or undefined to use a slower compiler from npm
 */
export async function buildMemoryCore(zig: string | undefined, file = MEMORY_CORE): Promise<void> {
  const sources = coreSources(join(root, "csrc"), "wasm").map(path => relative(root, path).replaceAll("\\", "/"));
  const args = [...FLAGS, ...LINK, "-Icsrc", "-Icsrc/include", ...sources.filter(path => path.endsWith(".c"))];
  const temporary = `${file}.${process.pid}`;
  mkdirSync(dirname(file), { recursive: true });
  try {
    if (zig === undefined) writeFileSync(temporary, await compileWithWasmClang(args, sources));
    else {
      const { code, output } = await run([zig, "cc", "-target", "wasm32-wasi", ...args, "-o", temporary]);
      if (code !== 0) throw new Error(`the WebAssembly core cannot be built:\n${tail(output, 30)}`);
    }
    writeFileSync(temporary, withSharedMemory(readFileSync(temporary)));
    renameSync(temporary, file);
  } finally {
    rmSync(temporary, { force: true });
  }
}

/** Rebuilds the WebAssembly core if it is missing or older than its sources. */
export async function updateMemoryCore(): Promise<void> {
  const built = statSync(MEMORY_CORE, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const sources = [...coreSources(join(root, "csrc"), "wasm"), import.meta.path];
  if (sources.every(path => statSync(path).mtimeMs < built)) return;
  const zig = await findZig();
  if (typeof zig === "string") return await buildMemoryCore(zig);
  console.error(
    "zig is not available, so a compiler from npm builds the WebAssembly core. This takes a minute or two.",
  );
  await buildMemoryCore(undefined);
}
