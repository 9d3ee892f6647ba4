import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import manifest from "../package.json" with { type: "json" };
import { packagedName } from "../src/native/platform.ts";
import { cleanUpAfterEach, directory, freshStore } from "./store/fresh.ts";
import { pack } from "./support/package.ts";
import { temporaryFolder } from "./support/program.ts";
import { runExample } from "./support/sandbox.ts";
import { tour } from "./support/snippets.ts";

cleanUpAfterEach();

/** Returns the environment of a program that must use the library in the tarball. */
function packedEnvironment(): Record<string, string | undefined> {
  const { PLASMID_LIBRARY: _, ...env } = process.env;
  return env;
}

async function bun(args: string[], cwd: string, env: Record<string, string> = {}): Promise<void> {
  const child = Bun.spawn([process.execPath, ...args], {
    cwd,
    env: { ...process.env, ...env },
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
  });
  const [stdout, stderr] = await Promise.all([child.stdout.text(), child.stderr.text()]);
  if ((await child.exited) !== 0) throw new Error(`bun ${args.join(" ")} failed:\n${stdout}${stderr}`);
}

test("the packed tarball runs the README's tour in an empty project without install scripts", async () => {
  using folder = temporaryFolder("package");
  const tarball = await pack(folder.path);
  const project = join(folder.path, "project");
  const installed = join(project, "node_modules", "plasmid-store");
  await Bun.write(join(project, "package.json"), "{}");
  // A separate cache keeps the tarballs of tests out of the user's cache.
  await bun(["add", "--ignore-scripts", tarball], project, { BUN_INSTALL_CACHE_DIR: join(folder.path, "cache") });

  expect(existsSync(join(installed, "prebuilds", packagedName(), "libplasmid.so"))).toBe(true);
  for (const absent of ["build", "spec", "perf"]) expect(existsSync(join(installed, absent))).toBe(false);
  expect([...new Bun.Glob("scripts/**").scanSync(installed)].sort()).toEqual(
    manifest.files.filter(file => file.startsWith("scripts/")),
  );

  await runExample(tour(), { project, env: packedEnvironment() });

  await Bun.write(join(project, "ids.csv"), Buffer.from("id\n007\n\x8c\x63\n", "latin1"));
  const put = ["put", "ids", "ids.csv", "--key", "id", "--store", freshStore().name, "--directory", directory];
  await bun([join(installed, manifest.bin.plasmid), ...put, "--encoding", "windows-949"], project);
}, 120_000);
