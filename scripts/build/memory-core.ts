/** The core for stores within one process: the same sources as WebAssembly, with csrc/platform/wasm in place of the system. */
import { mkdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { coreSources } from "../../src/native/compile.ts";
import { run, tail } from "../command.ts";
import { root } from "../paths.ts";
import { findZig } from "../tools/zig.ts";
import { compileWithWasmClang } from "./wasm-clang.ts";

/** In a checkout and in the package. */
export const MEMORY_CORE = join(root, "prebuilds", "memory", "plasmid.wasm");

const FLAGS = ["-Oz", "-std=c11", "-D_GNU_SOURCE", "-fvisibility=hidden"];

/** malloc gets the memory up to here, and files and arrays the rest: see `Instance`. */
const MALLOC_BYTES = 1 << 27;

const LINK = [
  ...["-mexec-model=reactor", "-s", "-Wl,--export-dynamic", "-Wl,--export=__stack_pointer"],
  ...[`-Wl,--initial-memory=${MALLOC_BYTES}`, "-Wl,-z,stack-size=1048576"],
];

/**
 * Builds it. With zig, as for the package, the same sources give the same bytes.
 *
 * @param zig its path; undefined: use a slower compiler from npm
 */
export async function buildMemoryCore(zig: string | undefined, file = MEMORY_CORE): Promise<void> {
  const sources = coreSources(join(root, "csrc"), "wasm").map(path => relative(root, path).replaceAll("\\", "/"));
  const args = [...FLAGS, ...LINK, "-Icsrc", "-Icsrc/include", ...sources.filter(path => path.endsWith(".c"))];
  const draft = `${file}.${process.pid}`;
  mkdirSync(dirname(file), { recursive: true });
  try {
    if (zig === undefined) writeFileSync(draft, await compileWithWasmClang(args, sources));
    else {
      const { code, output } = await run([zig, "cc", "-target", "wasm32-wasi", ...args, "-o", draft]);
      if (code !== 0) throw new Error(`the core for stores within one process cannot be built:\n${tail(output, 30)}`);
    }
    renameSync(draft, file);
  } finally {
    rmSync(draft, { force: true });
  }
}

/** Builds it if it is missing or a source is newer. */
export async function updateMemoryCore(): Promise<void> {
  const built = statSync(MEMORY_CORE, { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const sources = coreSources(join(root, "csrc"), "wasm");
  if (sources.every(path => statSync(path).mtimeMs < built)) return;
  const zig = await findZig();
  if (typeof zig === "string") return await buildMemoryCore(zig);
  console.error(
    "zig is not available, so a compiler from npm builds the WebAssembly core. This takes a minute or two.",
  );
  await buildMemoryCore(undefined);
}
