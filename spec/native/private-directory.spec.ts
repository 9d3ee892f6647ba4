import { expect, test } from "bun:test";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { runText, temporaryFolder, unbundled, well } from "../support/program.ts";

test("the core uses the cache or temporary directory for a user without a home directory", async () => {
  using folder = temporaryFolder("homeless");
  const caches = join(folder.path, "caches");
  mkdirSync(caches, { mode: 0o700 });
  // This happens in a container whose user ID has no line in /etc/passwd.
  const program = `import { mock } from "bun:test";
    import * as os from "node:os";
    process.env.TMPDIR = "${folder.path}";
    const homedir = () => { throw new Error("ENOENT: no such file or directory, uv_os_homedir"); };
    mock.module("node:os", () => ({ ...os, homedir }));
    const { cacheDirectories } = await import("${join(root, "src/native/private-directory.ts")}");
    console.log([...cacheDirectories("core", { XDG_CACHE_HOME: "${caches}" })].join());`;
  const [kept, last] = [join(caches, "plasmid", "core"), join(folder.path, `plasmid-core-${process.getuid!()}`)];
  expect(await runText(program, undefined, unbundled)).toEqual({ ...well, stdout: `${kept},${last}\n` });
});
