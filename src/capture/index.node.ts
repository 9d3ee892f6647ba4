// The preload on Node.js: `node --import plasmid-store/capture`.

import { Module, type RegisterHooksOptions, registerHooks } from "node:module";
import { extname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { PACKAGE_ROOT } from "../base/package-root.ts";
import { injectedHelpers } from "../codec/functions/factory.ts";
import { sha256 } from "../runtime/values/hash.ts";
import { TransformCache } from "./cache.ts";
import { offerIsReassigned, versionOf } from "./start.ts";

const cache = new TransformCache();
const version = versionOf("node");
const own = ["src/", "types/", "prebuilds/"].map(name => join(PACKAGE_ROOT, name));

function rewritten(text: string, path: string, skipsCommonJs = false): string {
  if (/[\\/]node_modules[\\/]/.test(path) || own.some(directory => path.startsWith(directory))) return text;
  const compute = () =>
    (require("./rewrite.ts") as typeof import("./rewrite.ts")).rewrite(text, path, null, skipsCommonJs) ?? "";
  const key = sha256(`${version}\n${extname(path)} ${skipsCommonJs}\n${text}`);
  return String(cache.memoize(key, () => Buffer.from(compute()))) || text;
}

// Globals serve both ES modules and CommonJS, and exist before any module of an import cycle runs.
for (const [name, value] of Object.entries(injectedHelpers))
  Object.defineProperty(globalThis, name, { value, configurable: true });

offerIsReassigned(() => require("./reassigned.ts"));

const hooks: RegisterHooksOptions = {
  resolve(specifier, context, next) {
    // This is the entry point. Become the last hook, to see the output of compilers that were imported later.
    if (context.parentURL === undefined) {
      registered.deregister();
      registered = registerHooks({ load: hooks.load });
    }
    return next(specifier, context);
  },
  load(url, context, next) {
    const loaded = next(url, context);
    const { format, source } = loaded;
    if (!url.startsWith("file:") || !source || !format?.startsWith("module")) return loaded;
    const text = typeof source === "string" ? source : new TextDecoder().decode(source);
    return { ...loaded, source: rewritten(text, fileURLToPath(url)) };
  },
};
let registered = registerHooks(hooks);

// Without `"type": "module"`, tsx compiles ES modules to CommonJS, and loads them past the hooks. And `require` detects
// the format of a file only after the hooks have run.
const compile: (...args: unknown[]) => unknown = Reflect.get(Module.prototype, "_compile");
Reflect.set(Module.prototype, "_compile", function (this: Module, text: string, path: string, format?: string) {
  const isCompiled = format === undefined && text.includes("//# sourceMappingURL=data:");
  const mayBeModule = (format === undefined || format === "typescript") && /\b(?:import|export)\b/.test(text);
  return compile.call(this, isCompiled || mayBeModule ? rewritten(text, path, !isCompiled) : text, path, format);
});
