import { join } from "node:path";
import type { CommandResult } from "../command.ts";
import { root } from "../paths.ts";

/** Linux-specific paths and functions. */
const LINUX_ONLY = /\/proc\/|\/dev\/shm|\/sys\/fs|\bprocess\.get(?:e?[ug]id|groups)!|\bdlopen\(/;

/** Files that may use Linux features, because they run only with the native core or with several processes. */
const ALLOWED = [
  "src/native/{library,memory-file,platform,private-directory,symbols}.ts",
  "src/runtime/{core/addon.node,core/ffi,process/launch}.ts",
  "src/store/{admin/directory,admin/site-file,space/overflow-place}.ts", // unused by in-process stores
  "src/base/{errors,system/procfs}.ts", // error hints for Linux; reading other processes' command lines
  "src/runtime/process/process.node.ts", // error hints for Linux
  "src/runtime/process/thread.ts", // only for the server and the CLI
  "src/code-cache/compile.ts", // ignores the failure on other systems
  "src/capture/start.ts", // has a fallback for systems without user ids
  "src/{server,cluster,cli}/**",
  "src/tasks/{host,worker,link,process}/**",
  "src/tasks/protocol/worker-state.ts",
].map(pattern => new Bun.Glob(pattern));

/** Returns the numbers of the lines that use Linux-specific features, ignoring comments. */
export function linuxOnlyLines(text: string): number[] {
  const code = text.replaceAll(/\/\*[\s\S]*?\*\/|^\s*\/\/.*$/gm, comment => comment.replaceAll(/[^\n]/g, ""));
  return code.split("\n").flatMap((line, i) => (LINUX_ONLY.test(line) ? [i + 1] : []));
}

/** Finds Linux-specific features in code that also runs on macOS and Windows. */
export async function lintSystems(): Promise<CommandResult> {
  const findings: string[] = [];
  for (const file of [...new Bun.Glob("src/**/*.ts").scanSync(root)].sort()) {
    if (ALLOWED.some(pattern => pattern.match(file))) continue;
    for (const line of linuxOnlyLines(await Bun.file(join(root, file)).text()))
      findings.push(`${file}:${line} uses a Linux-only feature, but also runs on macOS and Windows`);
  }
  return { code: findings.length > 0 ? 1 : 0, output: findings.map(finding => `${finding}\n`).join("") };
}
