import {
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join, relative } from "node:path";
import { run } from "../../scripts/command.ts";
import { buildNodeBundle, nodeFiles } from "../../scripts/node/bundle.ts";
import { builtLibrary, root } from "../../scripts/paths.ts";
import { prebundle, prebundledFiles } from "../../scripts/release/prebundle.ts";
import { packagedName } from "../../src/native/platform.ts";

const { files } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { files: string[] };

/** The files and directories of the repository that the package includes. */
const PACKAGED_SOURCES: readonly string[] = [
  ...["package.json", "README.md", "LICENSE"],
  ...files.filter(file => !/^(!|prebuilds)/.test(file)).map(file => file.split("/*")[0]!),
];

/** Copies what a git install has: the package's files, without anything that is built. */
export function copySources(folder: string): void {
  for (const part of new Set(PACKAGED_SOURCES)) cpSync(join(root, part), join(folder, part), { recursive: true });
}

/** Copies the package's files to a folder, with the core that was built here as the only one. */
export function copyPackage(folder: string): void {
  copySources(folder);
  const library = join(folder, "prebuilds", packagedName(), "libplasmid.so");
  mkdirSync(join(library, ".."), { recursive: true });
  copyFileSync(builtLibrary("release"), library);
}

/** A bundle takes seconds to build, so the specs share it through a directory that the runner deletes at its end. */
async function oncePerRun(bundle: (root: string) => Promise<Map<string, string>>): Promise<Map<string, string>> {
  const directory = process.env.PLASMID_TEST_CODE;
  if (!directory) return await bundle(root);
  const file = join(directory, `${bundle.name}.json`);
  if (!existsSync(file)) {
    writeFileSync(`${file}.${process.pid}`, JSON.stringify([...(await bundle(root))]));
    renameSync(`${file}.${process.pid}`, file);
  }
  return new Map(JSON.parse(readFileSync(file, "utf8")));
}

let prebundled: Promise<Map<string, string>> | undefined;
let forNode: Promise<Map<string, string>> | undefined;

/** Like `copyPackage`, with the tarball's pre-bundled code. */
export async function installPackage(folder: string): Promise<void> {
  copyPackage(folder);
  prebundled ??= oncePerRun(prebundledFiles);
  await prebundle(folder, await prebundled);
  await addNodeBundle(folder);
}

async function addNodeBundle(folder: string): Promise<void> {
  forNode ??= oncePerRun(nodeFiles);
  await buildNodeBundle(folder, await forNode);
}

/** Lets the programs in a directory import the package on Node.js and on Bun. Cheaper than `installPackage`. */
export function linkForNode(directory: string): Promise<void> {
  return copyForNode(join(directory, "node_modules", "plasmid-store"));
}

/** Like `copyPackage`, with the bundle for Node.js and a link to the checkout's dependencies. */
export async function copyForNode(folder: string): Promise<void> {
  copyPackage(folder);
  symlinkSync(join(root, "node_modules"), join(folder, "node_modules"));
  await addNodeBundle(folder);
}

/** Packs this checkout with the core for this host, and any other built files. Returns the path of the tarball. */
export async function pack(folder: string, built: readonly string[] = []): Promise<string> {
  const tarball = join(folder, "plasmid-store.tgz");
  const copy = join(folder, "package");
  await installPackage(copy);
  for (const file of built) cpSync(file, join(copy, relative(root, file)));
  const command = [process.execPath, "pm", "pack", "--ignore-scripts", "--filename", tarball];
  const { code, output } = await run(command, { cwd: copy });
  if (code !== 0) throw new Error(output);
  return tarball;
}
