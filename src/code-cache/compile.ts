/** The program that load.ts starts. It compiles the chunks in `home` into the directory of `marker`. */
import { readdirSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { constants, getPriority, setPriority } from "node:os";
import { dirname, join } from "node:path";
import { compileChunk, isCompiled, isWorthCompiling, TEMPORARY_SUFFIX } from "./compiled-chunk.ts";

/** A moderate increment, because compiling at the lowest priority would take minutes on a busy machine. */
const NICENESS = 5;

/** Lowers this process's priority, so that the application gets CPU time and memory first. */
function yieldToOthers(): void {
  try {
    setPriority(Math.min(getPriority() + NICENESS, constants.priority.PRIORITY_LOW));
    writeFileSync("/proc/self/oom_score_adj", "1000");
  } catch {
    // This is not Linux, or a sandbox forbids it.
  }
}

async function compileAll(home: string, marker: string): Promise<void> {
  const cache = dirname(marker);
  // An earlier attempt may have been killed, or have filled the disk.
  for (const name of readdirSync(cache)) if (name.endsWith(TEMPORARY_SUFFIX)) rmSync(join(cache, name));
  const names = readdirSync(home).filter(name => /-\w{8}\.cjs$/.test(name));
  // Compile the largest chunks first, because the container may exit before this process finishes.
  const sizeOf = (name: string) => statSync(join(home, name)).size;
  for (const name of names.sort((a, b) => sizeOf(b) - sizeOf(a))) {
    const [chunk, copy] = [join(home, name), join(cache, name)];
    if (!isWorthCompiling(chunk) || isCompiled(chunk, copy)) continue;
    await compileChunk(chunk, copy);
    utimesSync(marker, new Date(), new Date());
  }
  rmSync(marker);
}

yieldToOthers();
void compileAll(process.argv[2]!, process.argv[3]!);
