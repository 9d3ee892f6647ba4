import { existsSync, readFileSync } from "node:fs";
import { basename, dirname, join, normalize } from "node:path";

/** A file and the files of the same tree that it imports or includes, as paths within the tree. */
export interface Source {
  path: string;
  uses: Use[];
  /** In C: the headers that are not of this tree, as `unistd.h`. */
  headers?: string[];
}

export interface Use {
  path: string;
  /** A type alone: gone when the program runs, so it orders nothing there. */
  type: boolean;
}

/** The names of the package itself. An import by such a name is an import of its top layer. */
const ownEntries = new Map([
  ["plasmid-store", "index.ts"],
  ["plasmid-store/arrow", "arrow/index.ts"],
  ["plasmid-store/cache", "cache/index.ts"],
  ["plasmid-store/cluster", "cluster/index.ts"],
  ["plasmid-store/codec", "codec/index.ts"],
  ["plasmid-store/channel", "channel/index.ts"],
  ["plasmid-store/keyv", "keyv/index.ts"],
  ["plasmid-store/tasks", "tasks/index.ts"],
  ["plasmid-store/collections", "collections/index.ts"],
  ["plasmid-store/tensor", "tensor/index.ts"],
  ["plasmid-store/unstorage", "unstorage/index.ts"],
]);

// Comments and strings are matched so as to be passed over: what they say about imports is no import.
const typeScriptUse = new RegExp(
  [
    /\/\*[\s\S]*?\*\/|\/\/[^\n]*/,
    /\b(?:import|export)\s+(?<type>type\s+(?!from\b|,))?[^"'`;()]*?\bfrom\s*(?<q>["'])(?<from>[^"'\n]+)\k<q>/,
    /\b(?:import|require|URL)\s*\(?\s*(?<r>["'])(?<call>[^"'\n]+)\k<r>/,
    /"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'/,
  ]
    .map(part => part.source)
    .join("|"),
  "g",
);

const cUse = /^[ \t]*#[ \t]*include[ \t]*["<]([^">]+)[">]/gm;

/** The TypeScript files below a folder, with their imports: of values, of types, and of workers' files. */
export function typeScriptSources(folder: string): Source[] {
  return list(folder, "**/*.ts").map(path => {
    const text = readFileSync(join(folder, path), "utf8");
    const uses = [...text.matchAll(typeScriptUse)].flatMap(({ groups }) => {
      const found = resolveImport(folder, path, groups?.from ?? groups?.call ?? "");
      return found.map(path => ({ path, type: groups?.type !== undefined }));
    });
    return { path, uses };
  });
}

const transpiler = new Bun.Transpiler({
  loader: "ts",
  target: "node",
  define: { Bun: "$Bun", "globalThis.Bun": "$Bun" },
});

/** Whether TypeScript code refers to the global `Bun` or imports one of Bun's modules. */
export function usesBun(text: string): boolean {
  const imports = transpiler.scanImports(text.replace(/^#!.*/, "")).map(({ path }) => path);
  return imports.some(path => /^bun(:|$)/.test(path)) || transpiler.transformSync(text).includes("$Bun");
}

/** The C files below a folder, with the headers that they include: of the same folder, and others. */
export function cSources(folder: string): Source[] {
  return list(folder, "**/*.{c,h}").map(path => {
    const text = readFileSync(join(folder, path), "utf8");
    const names = [...text.matchAll(cUse)].map(match => match[1]!);
    const found = names.map(name => ({ name, path: resolveInclude(folder, path, name) }));
    const uses = found.flatMap(({ path }) => (path === undefined ? [] : [{ path, type: false }]));
    const headers = found.flatMap(({ name, path }) => (path === undefined ? [name] : []));
    return { path, uses, headers };
  });
}

function list(folder: string, pattern: string): string[] {
  return [...new Bun.Glob(pattern).scanSync(folder)].sort();
}

function resolveImport(folder: string, from: string, specifier: string): string[] {
  const own = ownEntries.get(specifier);
  if (own) return [own];
  if (!specifier.startsWith(".")) return [];
  const bare = normalize(join(dirname(from), specifier));
  const found = [bare, `${bare}.ts`, join(bare, "index.ts")].find(path => isFile(folder, path));
  return found ? [found] : [];
}

function resolveInclude(folder: string, from: string, name: string): string | undefined {
  return [join(dirname(from), name), name, join("include", name)].map(normalize).find(path => isFile(folder, path));
}

function isFile(folder: string, path: string): boolean {
  return basename(path).includes(".") && existsSync(join(folder, path));
}
