import { join } from "node:path";
import type { CommandResult } from "../command.ts";
import { root } from "../paths.ts";

/** Files and functions that only Linux has. */
const LINUX_ONLY = /\/proc\/|\/dev\/shm|\/sys\/fs|\bprocess\.get(?:e?[ug]id|groups)!|\bdlopen\(/;

/** The code that runs only with a core for Linux, or only with other processes. All other code runs on all systems. */
const ALLOWED = [
  "src/native/{elf,library,platform,private-folder,symbols}.ts",
  "src/store/admin/{directory,memory-limit,site-file}.ts", // stores in one process use none of them
  "src/base/{errors,process-command}.ts", // advice for Linux; the command lines of other processes
  "src/capture/start.ts", // without user ids, no folder is private
  "src/{server,cluster,cli}/**",
  "src/tasks/{host,worker,link}/**",
  "src/tasks/protocol/worker-state.ts",
].map(pattern => new Bun.Glob(pattern));

/** The lines of a text that use Linux alone, by number. Comments may name it. */
export function linuxOnlyLines(text: string): number[] {
  const code = text.replaceAll(/\/\*[\s\S]*?\*\/|^\s*\/\/.*$/gm, comment => comment.replaceAll(/[^\n]/g, ""));
  return code.split("\n").flatMap((line, i) => (LINUX_ONLY.test(line) ? [i + 1] : []));
}

/** Finds uses of files and functions that macOS and Windows do not have, in code that runs there. */
export async function lintSystems(): Promise<CommandResult> {
  const faults: string[] = [];
  for (const file of [...new Bun.Glob("src/**/*.ts").scanSync(root)].sort()) {
    if (ALLOWED.some(pattern => pattern.match(file))) continue;
    for (const line of linuxOnlyLines(await Bun.file(join(root, file)).text()))
      faults.push(`${file}:${line} uses what only Linux has, but also runs on macOS and Windows`);
  }
  return { code: faults.length > 0 ? 1 : 0, output: faults.map(fault => `${fault}\n`).join("") };
}
