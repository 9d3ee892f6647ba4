/**
 * Specs start thousands of Bun processes, each of which would transpile hundreds of source files. The runner instead
 * bundles the sources as for the tarball, and preload.ts makes those processes load the bundle's bytecode.
 * Every command builds its own bundle and deletes it, so it cannot be stale.
 */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join, relative } from "node:path";
import { compileChunk } from "../../src/code-cache/compiled-chunk.ts";
import { run, tail } from "../command.ts";
import { root } from "../paths.ts";
import { buildChunks } from "../release/bun-chunks.ts";
import { entriesOf } from "../release/chunks.ts";
import { entrySources } from "../release/prebundle.ts";
import type { Environment } from "./environment.ts";

/** The internal modules that child processes of specs import. */
const INTERNAL_MODULES = [
  "src/runtime/time/clock.ts",
  "src/runtime/values/hash.ts",
  "src/runtime/process/process.ts",
  "src/base/attempt.ts",
  "src/base/errors.ts",
  "src/base/timeouts.ts",
  "src/base/system/write-all.ts",
  "src/cluster/directory/directory.ts",
  "src/cluster/link/link-client.ts",
  "src/cluster/tasks/module-bundles.ts",
  "src/runtime/context/call-site.ts",
  "src/runtime/context/empty-context.ts",
  "src/gc/thread.ts",
  "src/runtime/modules/hot-reload.ts",
  "src/native/backend.ts",
  "src/native/segment.ts",
  "src/store/access.ts",
  "src/store/admin/directory.ts",
  "src/tasks/protocol/failure.ts",
];

/** Builds the bundle in `directory`, for the Bun that runs this function. */
async function build(directory: string): Promise<void> {
  const entries = await entriesOf(root, [...entrySources(root), ...INTERNAL_MODULES]);
  const { files, chunkOf } = await buildChunks(root, entries, relative(root, directory));
  for (const [name, text] of files) await Bun.write(join(directory, name), text);
  const chunks = [...files.keys()].filter(name => name.endsWith(".cjs")).map(name => join(directory, name));
  await Promise.all(chunks.map(chunk => compileChunk(chunk, chunk)));
  const stubs = [...entries].map(([source, names]) => {
    const bindings = names.map(name => `$${name}`).join(", ");
    const exported = names.map(name => `$${name} as ${name}`).join(", ");
    const loaded = `globalThis[Symbol.for("plasmid.spec.load")]("${chunkOf.get(source)}")`;
    return [source, `const { ${bindings} } = ${loaded}; export { ${exported} };`];
  });
  await Bun.write(join(directory, "stubs.json"), JSON.stringify(Object.fromEntries(stubs)));
}

const built = new Map<string, Promise<Environment>>();

/** Returns the variables with which child processes of this Bun executable use bundled code. Builds it once. */
export function childCode(bun: string): Promise<Environment> {
  return built.getOrInsertComputed(bun, async () => {
    mkdirSync(join(root, "build"), { recursive: true });
    const directory = mkdtempSync(join(root, "build", "child-code-"));
    process.once("exit", () => rmSync(directory, { recursive: true, force: true }));
    const { code, output } = await run([bun, import.meta.path, directory]);
    if (code !== 0) throw new Error(`the sources cannot be bundled:\n${tail(output, 30)}`);
    return { PLASMID_TEST_CODE: directory };
  });
}

if (import.meta.main) await build(process.argv[2]!);
