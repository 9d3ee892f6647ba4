/** The program that load.ts starts. It compiles the chunks in `home` into the directory of `marker`. */
import { readdirSync, rmSync, statSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { dirname, join } from "node:path";
import { compileChunk, isCompiled, isWorthCompiling } from "./compiled-chunk.ts";

async function compileAll(home: string, marker: string): Promise<void> {
  setPriority(constants.priority.PRIORITY_LOW);
  const names = readdirSync(home).flatMap(name => /^(.*\.cjs)\.map$/.exec(name)?.[1] ?? []);
  // The largest matter most, and a container may end before this process does.
  const sizeOf = (name: string) => statSync(join(home, name)).size;
  for (const name of names.sort((a, b) => sizeOf(b) - sizeOf(a))) {
    const [chunk, copy] = [join(home, name), join(dirname(marker), name)];
    if (isWorthCompiling(chunk) && !isCompiled(chunk, copy)) await compileChunk(chunk, copy);
  }
  rmSync(marker);
}

void compileAll(process.argv[2]!, process.argv[3]!);
