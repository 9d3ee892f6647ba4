/** Clang from npm, itself compiled to WebAssembly. Several times slower than zig, but runs anywhere without setup. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run, tail } from "../command.ts";
import { root } from "../paths.ts";

/** Installed on demand instead of as a dependency, because it is 100 MB and rarely needed. */
const PACKAGE = { name: "@yowasp/clang", version: "21.1.4-3" };
const DIRECTORY = join(root, "build", "wasm-clang");

/** Clang's virtual file system. */
interface Tree {
  [name: string]: Tree | Uint8Array;
}

type RunClang = (command: string[] | null, files: Tree, options?: { fetchProgress: () => void }) => Promise<Tree>;

/**
 * Compiles and links a WebAssembly module, and returns its bytes. Clang prints its errors itself.
 *
 * @param files the sources and headers Clang may read, relative to the checkout and with forward slashes
 */
export async function compileWithWasmClang(args: readonly string[], files: readonly string[]): Promise<Uint8Array> {
  mkdirSync(DIRECTORY, { recursive: true });
  writeFileSync(join(DIRECTORY, "package.json"), JSON.stringify({ dependencies: { [PACKAGE.name]: PACKAGE.version } }));
  const { code, output } = await run([process.execPath, "install"], { cwd: DIRECTORY });
  if (code !== 0) throw new Error(`${PACKAGE.name} cannot be installed:\n${tail(output, 20)}`);
  const { runClang } = (await import(Bun.resolveSync(PACKAGE.name, DIRECTORY))) as { runClang: RunClang };
  const tree: Tree = {};
  for (const file of files) {
    const directories = file.split("/");
    const name = directories.pop()!;
    let parent = tree;
    for (const directory of directories) {
      parent[directory] ??= {};
      parent = parent[directory] as Tree;
    }
    parent[name] = readFileSync(join(root, file));
  }
  // Preload the compiler quietly; otherwise it prints download progress to stdout.
  await runClang(null, {}, { fetchProgress: () => undefined });
  // Without -lc-printscan-long-double, snprintf would need WASI imports that the host does not provide.
  const { module } = await runClang(["clang", ...args, "-lc-printscan-long-double", "-o", "module"], tree);
  return module as Uint8Array;
}
