/** An application's classes, as its compiler emits them. */
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bySerializer, load, once, type Row, type Rows, registered, serializer } from "../row.ts";

const SOURCE = `
  const doubled = (method: any, _: unknown) => function (this: unknown) { return 2 * method.call(this); };
  const tracked = (..._: unknown[]) => {};
  const totals = new WeakMap<object, number>();

  export class Field { #rate = 3; constructor(public net: number) {} total() { return this.net * this.#rate; } }
  export class Inherited extends Field {}
  export class Method { constructor(public net: number) {} #rate() { return 3; } total() { return this.net * this.#rate(); } }
  export class Getter { constructor(public net: number) {} get #rate() { return 3; } total() { return this.net * this.#rate; } }
  export class Auto { @tracked accessor rate = 3; constructor(public net: number) {} total() { return this.net * this.rate; } }

  export class Parameters { step = 1; constructor(public net: number, private rate = 3) {} total() { return this.net * this.rate; } }
  export class Decorated { @tracked rate = 3; constructor(public net: number) {} @doubled total() { return this.net * this.rate; } }
  export class Static { static #rate = 3; constructor(public net: number) {} total() { return this.net * Static.#rate; } }
  export class Memoized {
    constructor(public net: number) {}
    total() { if (!totals.has(this)) totals.set(this, 3 * this.net); return totals.get(this); }
  }`;

const PRIVATE = {
  Field: "a #field",
  Inherited: "an inherited #field",
  Method: "a #method",
  Getter: "a #getter",
  Auto: "a decorated accessor",
};
/** Compiled, these resemble classes with private members, but their instances have none. */
const PUBLIC = {
  Parameters: "parameter properties",
  Decorated: "decorators",
  Static: "a static #field",
  Memoized: "a WeakMap as a cache",
};

const tsc = (target: string) => (): string =>
  load("typescript").transpileModule(SOURCE, { compilerOptions: { target, module: "ESNext" } }).outputText;

const esbuild =
  (target: string, minify = false) =>
  (): string =>
    load("esbuild").transformSync(SOURCE, { loader: "ts", format: "esm", target, minify }).code;

const swc =
  (target: string, minify = false) =>
  (): string =>
    load("@swc/core").transformSync(SOURCE, {
      minify,
      jsc: {
        target,
        parser: { syntax: "typescript", decorators: true },
        transform: { decoratorVersion: "2022-03" },
        ...(minify && { minify: { compress: true, mangle: true, module: true } }),
      },
    }).code;

const COMPILERS: Record<string, () => string> = {
  "tsc ES2015": tsc("ES2015"),
  "tsc ES2021": tsc("ES2021"),
  "tsc ES2022": tsc("ES2022"),
  "esbuild ES2021": esbuild("es2021"),
  "esbuild ES2021 minified": esbuild("es2021", true),
  "esbuild ES2022 minified": esbuild("es2022", true),
  "swc ES5": swc("es5"),
  "swc ES2021": swc("es2021"),
  "swc ES2021 minified": swc("es2021", true),
  "swc ES2022": swc("es2022"),
};

export const COMPILED: Rows = {};

for (const [compiler, compile] of Object.entries(COMPILERS)) {
  const code = once(compile);
  for (const [name, feature] of Object.entries({ ...PRIVATE, ...PUBLIC })) {
    // A process checks a class only once, so each variant has its own copy of the module.
    for (const variant of ["exported", "registered"]) {
      const file = join(import.meta.dirname, `${compiler.replaceAll(" ", "-")}-${variant}.mjs`);
      const type = () => {
        // The first process that needs the module compiles it for all. The spec never runs two at once.
        if (!existsSync(file)) writeFileSync(file, code());
        return load(file)[name];
      };
      const row: Row = {
        load: type,
        create: () => new (type())(7),
        use: value => [value instanceof type(), value.total()],
      };
      const remedy = bySerializer(
        serializer(
          type,
          value => value.net,
          (net, type) => new type(net),
        ),
      );
      if (variant === "registered") row.setup = registered(type);
      if (name in PRIVATE) row.refused = remedy;
      COMPILED[`${compiler} class with ${feature}, ${variant}`] = row;
    }
  }
}
