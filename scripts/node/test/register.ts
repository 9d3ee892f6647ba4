/**
 * The preload of every Node.js process of the stage `node`. The package's modules come from one bundle, built like the
 * tarball's, and the specs get the parts of Bun that they use.
 */
import { existsSync, readFileSync } from "node:fs";
import { createRequire, registerHooks } from "node:module";
import { join, relative } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { installBunGlobals } from "./bun-globals.ts";
import { transform } from "./transform.ts";

const root = join(import.meta.dirname, "..", "..", "..");
const directory = process.env.PLASMID_TEST_NODE_CODE!;
const bundle = join(import.meta.dirname, "cached-bundle.cjs");
const exportedNames = JSON.parse(readFileSync(join(directory, "exports.json"), "utf8")) as Record<string, string[]>;

Object.defineProperty(globalThis, Symbol.for("plasmid.spec.load"), {
  value: (source: string): unknown => createRequire(import.meta.url)(bundle)[source](),
});

function stubOf(source: string, names: readonly string[]): string {
  const loaded = `globalThis[Symbol.for("plasmid.spec.load")]("${source}")`;
  const bindings = names.map(name => `${name}: $${name}`);
  return `const { ${bindings} } = ${loaded}; export { ${names.map(name => `$${name} as ${name}`)} };`;
}

/** Otherwise every process would check all sources for changes, and might build a bundle that it does not use. */
const NO_BUILD = `export const BUNDLE = "${relative(root, bundle)}", updateBundle = () => {};`;

const found = (path: string) => ({ url: pathToFileURL(path).href, shortCircuit: true });

registerHooks({
  resolve(specifier, context, next) {
    if (/^bun:(test|ffi|jsc|sqlite)$/.test(specifier))
      return found(join(import.meta.dirname, `bun-${specifier.slice(4)}.ts`));
    if (specifier.endsWith("/prebuilds/node/plasmid.cjs")) return found(bundle);
    const resolved = next(specifier, context);
    const isJson = resolved.url.endsWith(".json") && context.conditions.includes("import");
    return isJson ? { ...resolved, importAttributes: { type: "json" } } : resolved;
  },
  load(url, context, next) {
    const path = url.startsWith("file:") ? fileURLToPath(url) : "";
    if (path === join(root, "src", "runtime", "node-entry", "build.js"))
      return { format: "module", source: NO_BUILD, shortCircuit: true };
    if (!path.endsWith(".ts") || path.startsWith(join(root, "scripts", "node")) || !existsSync(path))
      return next(url, context);
    const source = relative(root, path);
    const names = exportedNames[source];
    const code = names === undefined ? transform(readFileSync(path, "utf8")) : stubOf(source, names);
    return { format: "module", source: code, shortCircuit: true };
  },
});

installBunGlobals();
