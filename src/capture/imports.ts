import { loaderOf } from "./start.ts";

/** Matches imports that can't be listed statically: a computed specifier, or `require` passed around as a value. */
const COMPUTED = /\bimport\s*\((?!\s*"[^"\\]*"\s*[,)])|(?<!\btypeof )\b\w*[rR]equire\b(?!\s*&&|\s*\(\s*"[^"\\]*"\s*\))/;

/** Matches `require` calls, including those that Bun's import scan misses, such as `module.require("./a")`. */
const REQUIRED = /[rR]equire\s*\(\s*"([^"\\]*)"/g;

/** Returns the relative specifiers that a module imports; null if they can't all be determined statically. */
export function relativeImportsOf(text: string, path: string): string[] | null {
  try {
    const loader = loaderOf(path) as "ts";
    // Transpile first, to remove comments and type-only imports.
    const code = new Bun.Transpiler({ loader, trimUnusedImports: loader.startsWith("ts") }).transformSync(text);
    const imported = new Bun.Transpiler({ loader: "js" }).scanImports(code).map(found => found.path);
    const required = [...code.matchAll(REQUIRED)].map(([, specifier]) => specifier!);
    // A macro can generate any code, so the imports of a module that may use one are unknown.
    const isOpen = COMPUTED.test(code) || /\bmacro\b/.test(text);
    return isOpen ? null : [...new Set([...imported, ...required])].filter(specifier => specifier.startsWith("."));
  } catch {
    return null;
  }
}
