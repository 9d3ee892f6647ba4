import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import manifest from "../package.json" with { type: "json" };
import { root } from "../scripts/paths.ts";
import { hostTarget, packagedName } from "../src/native/platform.ts";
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

  expect(existsSync(join(installed, "prebuilds", packagedName(hostTarget()), "libplasmid.so"))).toBe(true);
  for (const absent of ["build", "spec", "perf"]) expect(existsSync(join(installed, absent))).toBe(false);
  expect([...new Bun.Glob("scripts/**").scanSync(installed)].sort()).toEqual(
    manifest.files.filter(file => file.startsWith("scripts/")),
  );

  await runExample(tour(), { project, env: packedEnvironment() });

  await Bun.write(join(project, "ids.csv"), "id\n007\n");
  const put = ["put", "ids", "ids.csv", "--key", "id", "--store", freshStore().name, "--directory", directory];
  await bun([join(installed, manifest.bin.plasmid), ...put], project);
}, 120_000);

test("a program that imports the package by its old name runs with the alias of the upgrade notes", async () => {
  using folder = temporaryFolder("alias");
  const tarball = await pack(folder.path);
  const project = join(folder.path, "project");
  const alias = /"plasmid": "npm:plasmid-store@[^"]+"/.exec(
    readFileSync(join(root, "docs/operate/upgrading.md"), "utf8"),
  )![0];
  // The registry does not have this version yet.
  const dependency = alias.replace(/npm:[^"]+/, `file:${tarball}`);
  await Bun.write(join(project, "package.json"), `{ "dependencies": { ${dependency} } }`);
  await bun(["install", "--ignore-scripts"], project, { BUN_INSTALL_CACHE_DIR: join(folder.path, "cache") });

  expect(existsSync(join(project, "node_modules", "plasmid-store"))).toBe(false);
  const old = tour(markdown => markdown.replaceAll('"plasmid-store', '"plasmid'));
  await runExample(old, { project, env: packedEnvironment() });
}, 120_000);
