// Recognizes automatic names of which a bundler or a deploy has chosen a part, so that the next one may choose another.
// Neither leaves a reliable mark, so this is a heuristic. It decides only about a warning, and never about a name.

import { posix, sep } from "node:path";
import type { Site } from "./exports.ts";
import { escaped } from "./members.ts";
import { type LoadedModule, mainScript } from "./modules.ts";
import { splitSpecifier } from "./packages.ts";

/** Explains why the name of an export may change although its source does not. */
export function instabilityOf({ module, path }: Site): string | undefined {
  const [, file] = splitSpecifier(module.specifiers[0]!.text);
  // The root of a package is named by its author.
  if (file === "") return undefined;
  const directories = file.split("/").slice(0, -1);
  const release = module.isInstalled ? undefined : directories.find(isRelease);
  if (release !== undefined)
    return `the directory ${release} seems to belong to one release, and has no package.json with a name`;
  // Bundlers write their files elsewhere.
  if (!module.isInstalled && directories[0] === "src") return undefined;
  const stem = posix.basename(file);
  if (hasHash(stem, module) || (!module.isInstalled && VERSION.test(stem)))
    return "the name of that file seems to contain a hash or a version";
  const isChunk = !module.isInstalled && directories.includes("chunks") && hasExportList(module.text());
  return isChunk || isRenamed(path, module) ? "a bundler seems to have chosen that file or export" : undefined;
}

const VERSION = /\d\.\d{1,8}\.\d/;
const HEX = /^(?=.*\d)[\da-f]{6,}$/;
const TIMESTAMP = /\d{8}|\d{4}-\d\d-\d\d[T_-]\d/;
const NUMBERED_BUILD = /^(?:release|deploy|build|dist)[-_.]?[rv]?\d/;
/** Also usual for the versions of an API, which are part of the source. */
const NUMBER = /^[rv]?\d+$|[-_]v\d+$|\d[-.]\d/;
const RELEASES = /^(?:releases|deploys|deployments|builds)$/;

/** A release's directory is near the top, or contains the whole program. */
function isRelease(name: string, depth: number, directories: readonly string[]): boolean {
  const isStamped =
    [VERSION, TIMESTAMP, NUMBERED_BUILD].some(pattern => pattern.test(name)) ||
    name.split(/[-._]/).some(word => HEX.test(word));
  const isAmongReleases = RELEASES.test(directories[depth - 1] ?? "");
  if (mainScript.includes(sep + name + sep)) return isStamped || isAmongReleases || NUMBER.test(name);
  return directories[0] !== "src" && (isAmongReleases ? /\d/.test(name) : isStamped && depth < 2);
}

/** The digits of Bun's hashes, which can spell a word. */
const BASE_32 = /^[\da-hjkmnp-tv-z]{8}$/;
const WORDS = /^(?:[a-z]{3}\w*|(?:[A-Z][a-z]{2,})+\d*)$/;

/** A file can't contain its own hash, whereas most contain the words after which they are named. */
function hasHash(stem: string, module: LoadedModule): boolean {
  const [first, ...others] = stem.split(/[-._]/) as [string, ...string[]];
  // The eight digits of Rollup's hashes include `-` and `_`.
  const end = /[-._]([\w-]{8})$/.exec(stem)?.[1] ?? "";
  const isHash = (word: string): boolean => {
    // Migrations start with a timestamp.
    if (HEX.test(word)) return word !== first || /\D/.test(word);
    if (BASE_32.test(word)) return (word !== first && /\d/.test(word)) || isMerged(module.text());
    if (word === end && /[A-Z]|\d[a-z]/.test(word) && hasExportList(module.text())) return true;
    if (word.length < 8 || !/[A-Z]/.test(word) || WORDS.test(word)) return false;
    return word === stem ? word.length === 8 && hasExportList(module.text()) : word !== first && /[a-z]/.test(first);
  };
  const lettersOf = (text: string) => text.replace(/^\/\/# .*|[-_]/gm, "").toLowerCase();
  return [first, ...others, end].some(word => isHash(word) && !lettersOf(module.text()).includes(lettersOf(word)));
}

/** Bundlers list the exports of a file at its end, instead of marking their declarations. */
function hasExportList(text: string): boolean {
  return /\bexport ?\{/.test(text) && !/^export (?:default |abstract |async )*(?:class|function|const)\b/m.test(text);
}

const isMinified = (text: string): boolean => /\bexport\{/.test(text);

/** Unless they minify, bundlers precede the code of each source file with its path. */
function isMerged(text: string): boolean {
  return isMinified(text) || (/^\/\/ \S+\.[cm]?[jt]sx?$/m.test(text) && hasExportList(text));
}

/** Whether an export was shortened or numbered, so that the next build could give its name to another. */
function isRenamed(path: string, module: LoadedModule): boolean {
  const [key] = path.split(".") as [string];
  if (module.isInstalled) return false;
  if (key.length > 2) return /\$\d+$/.test(key);
  const text = module.text();
  return isMinified(text) || (hasExportList(text) && new RegExp(`\\w as ${escaped(key)}[\\s,}]`).test(text));
}
