import { expect, test } from "bun:test";
import { cpSync, existsSync, mkdirSync, readdirSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { targetName } from "../../src/native/platform.ts";
import { temporaryFolder } from "../support/program.ts";

/** Copies the package without a built core, as a git dependency has it. */
function sourcePackage(folder: string): string {
  const copy = join(folder, "a project", "node_modules", "plasmid-store");
  mkdirSync(copy, { recursive: true });
  for (const part of ["src", "csrc", "package.json"]) cpSync(join(root, part), join(copy, part), { recursive: true });
  symlinkSync(join(root, "node_modules"), join(copy, "node_modules"));
  return copy;
}

const PROGRAM = `import { Store } from "plasmid-store";
  try {
    using store = Store.open("compiled-" + process.pid, { capacity: "1MiB", lifetime: "last-close" });
    store.put([1, 2], { name: "a" });
    console.log(JSON.stringify(store.peek("a")));
  } catch (error) { console.log(error.code, error.message) }`;

test("the first use of a package without a core compiles the core, even in two processes at once", async () => {
  using folder = temporaryFolder("compile");
  const copy = sourcePackage(folder.path);
  const cache = join(folder.path, "cache");
  const { PLASMID_LIBRARY: _, ...env } = process.env;
  const run = async (more: Record<string, string> = {}) => {
    const child = Bun.spawn([process.execPath, "-e", PROGRAM], {
      cwd: dirname(dirname(copy)),
      env: { ...env, XDG_CACHE_HOME: cache, ...more },
      stdout: "pipe",
      stderr: "pipe",
    });
    const [stdout, stderr] = await Promise.all([child.stdout.text(), child.stderr.text()]);
    return { stdout: stdout.trim(), lines: stderr.split("\n").filter(line => line !== "") };
  };

  const without = await run({ PATH: "/nowhere", CC: "" });
  expect(without.stdout).toContain("ERR_PLASMID_PLATFORM");
  expect(without.stdout).toContain("apt-get install gcc libc6-dev");

  const broken = join(folder.path, "broken-cc");
  writeFileSync(broken, '#!/bin/sh\necho "stdio.h: No such file" >&2\nexit 1\n', { mode: 0o700 });
  expect((await run({ CC: broken })).stdout).toMatch(/^ERR_PLASMID_PLATFORM .*stdio\.h: No such file.*set CC to/s);

  // A test runner kills the children of a test that times out.
  const interrupted = join(folder.path, "interrupted-cc");
  writeFileSync(interrupted, '#!/bin/sh\ncase "$*" in *-shared*) kill $$;; esac\n', { mode: 0o700 });
  expect((await run({ CC: interrupted })).stdout).toMatch(/^ERR_PLASMID_PLATFORM .*interrupted by SIGTERM.*timeout/s);

  // One build with the real flags is enough.
  const CC = join(folder.path, "unoptimized-cc");
  const compiler = process.env.CC || "cc";
  writeFileSync(CC, `#!/bin/sh\nexec ${compiler} "$@" -O0\n`, { mode: 0o700 });
  const both = await Promise.all([run({ CC: compiler }), run({ CC })]);
  for (const { stdout, lines } of both) {
    expect(stdout).toBe("[1,2]");
    const progress = expect.stringMatching(/^plasmid: compiling its core \(first use only\): \d+%$/);
    expect(lines).toEqual([
      ...Array(4).fill(progress),
      expect.stringMatching(/^plasmid: compiled its core for linux-/),
    ]);
  }
  const core = join(cache, "plasmid", "core");
  expect(readdirSync(core)).toHaveLength(1);
  expect(statSync(core).mode & 0o777).toBe(0o700);
  expect(await run()).toEqual({ stdout: "[1,2]", lines: [] });

  // A bundler finds the core in the package.
  expect(existsSync(join(copy, "prebuilds", targetName(), "libplasmid.so"))).toBe(true);
}, 240_000);
