import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

/** Creates a directory that stands for the root of a file system with these files. */
export function fakeSystem(files: Record<string, string>): { path: string } & Disposable {
  const path = mkdtempSync(join(tmpdir(), "plasmid-spec-system-"));
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(dirname(join(path, file)), { recursive: true });
    writeFileSync(join(path, file), text);
  }
  return { path, [Symbol.dispose]: () => rmSync(path, { recursive: true }) };
}

const [LOW, HIGH] = [`${20 << 20}\n`, `${50 << 20}\n`];

/** Systems whose memory limit is 20 MiB. */
export const HIGH_LIMITS: Record<string, string>[] = [
  { "slice/app/memory.high": LOW, "slice/app/memory.max": "max\n" },
  { "slice/app/memory.high": LOW, "slice/app/memory.max": HIGH },
  { "slice/app/memory.high": HIGH, "slice/app/memory.max": LOW },
  { "slice/app/memory.high": "max\n", "slice/app/memory.max": HIGH, "slice/memory.high": LOW },
].map(limits => ({
  "proc/self/cgroup": "0::/slice/app\n",
  ...Object.fromEntries(Object.entries(limits).map(([file, text]) => [`sys/fs/cgroup/${file}`, text])),
}));
