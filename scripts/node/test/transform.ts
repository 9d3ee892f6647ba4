/** Turns the TypeScript of specs and of their child processes into JavaScript for Node.js. Runs on Node.js. */
import { hash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { createRequire, stripTypeScriptTypes } from "node:module";
import { join } from "node:path";
import { threadId } from "node:worker_threads";

const require = createRequire(import.meta.url);

const CACHE = join(import.meta.dirname, "..", "..", "..", "build", "node-transforms");
const VERSION = readFileSync(import.meta.filename, "utf8");

/** Like Bun, this gives every module a `require`, and accepts JSON imports without an attribute. */
export function transform(text: string): string {
  return readFileSync(transformedFile(text), "utf8");
}

/** Returns the path of a module with the result of `transform`. */
export function transformedFile(text: string): string {
  const cached = join(CACHE, `${hash("sha1", VERSION + text)}.mjs`);
  if (existsSync(cached)) return cached;
  const temporary = `${cached}.${process.pid}.${threadId}`;
  mkdirSync(CACHE, { recursive: true });
  writeFileSync(temporary, uncached(text));
  renameSync(temporary, cached);
  return cached;
}

function uncached(text: string): string {
  const code = stripTypes(text.replace(/^#!.*/, ""))
    .replace(/\bimport\.meta\.dir\b/g, "import.meta.dirname")
    .replace(/\bimport\.meta\.path\b/g, "import.meta.filename")
    .replace(/(?<![\w$])Bun(?=\.[a-zA-Z]|, "gc"|;$)/gm, "$$Bun");
  const needsRequire = /\brequire[(.]/.test(code) && !/\bconst require\b/.test(code);
  const ownRequire = 'const require = process.getBuiltinModule("module").createRequire(import.meta.url);';
  return `${needsRequire ? ownRequire : ""}${code}`;
}

function stripTypes(text: string): string {
  // Node.js lacks `accessor`, which only an older target replaces.
  const target = /^\s+accessor \w/m.test(text) ? "ES2024" : "ESNext";
  // Specs count warnings, and this function is experimental.
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    if (target === "ESNext") return stripTypeScriptTypes(text);
  } catch {
    // It has enums or parameter properties.
  } finally {
    process.emitWarning = emitWarning;
  }
  const ts = require("typescript-5.9") as typeof import("typescript-5.9");
  const compilerOptions = { target: ts.ScriptTarget[target], module: ts.ModuleKind.ESNext, verbatimModuleSyntax: true };
  return ts.transpileModule(text, { compilerOptions }).outputText;
}
