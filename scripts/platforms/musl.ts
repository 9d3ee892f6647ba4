import { existsSync } from "node:fs";
import { join } from "node:path";
import { run, tail } from "../command.ts";
import { requireProgram } from "./missing.ts";

/** Builds the shared libstdc++ that Bun's musl build needs. */
export async function linkLibstdcxx(compiler: string, directory: string): Promise<void> {
  const library = join(directory, "libstdc++.so.6");
  if (existsSync(library)) return;
  await requireProgram("g++");
  const archives: string[] = [];
  for (const name of ["libstdc++.a", "libgcc_eh.a", "libgcc.a"]) {
    archives.push((await run(["gcc", `-print-file-name=${name}`])).output.trim());
  }
  const [libstdcxx, ...libgcc] = archives;
  const { code, output } = await run([
    compiler,
    ...["-shared", "-s", "-fPIC", "-D_GNU_SOURCE", "-o", library, join(import.meta.dir, "libstdc++.c")],
    ...["-Wl,-soname,libstdc++.so.6", "-Wl,--whole-archive", libstdcxx!, "-Wl,--no-whole-archive", ...libgcc],
    "-nostdlib++",
  ]);
  if (code !== 0) throw new Error(`libstdc++ for musl cannot be linked:\n${tail(output, 20)}`);
}
