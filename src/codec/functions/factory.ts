import { capture } from "./capture.ts";
import { PARENT_NAME } from "./class-analysis.ts";
import {
  captureKeyed,
  captureMethods,
  captureNamed,
  computedKey,
  exported,
  imported,
  scope,
  settable,
  variable,
} from "./runtime.ts";

/** Lets outside code read, assign and evaluate inside a scope that was generated for decoded functions. */
export interface CompiledScope {
  /** These two evaluate an expression. */
  strict(this: undefined, text: string): unknown;
  sloppy(this: undefined, text: string): unknown;
  read(): object;
  /** Sets all variables, in declaration order. */
  assign(values: readonly unknown[]): void;
  /** The function that was compiled with the scope. */
  readonly first: unknown;
}

/** Placeholder superclass, used until the real one has been decoded. */
const Parent = class {};

/** Returns its argument when constructed, so `super(value)` binds `this` to `value`. */
function Base(value: object): object {
  return value;
}

const IDENTIFIER = /^[\p{ID_Start}$_][\p{ID_Continue}$\u200c\u200d]*$/u;
const factories = new Map<string, Function>();
const MAX_CACHED_FACTORIES = 1000;

/** Helpers that code rewritten by the loader plugin calls. */
export const injectedHelpers = {
  $plasmidCapture: capture,
  $plasmidNamed: captureNamed,
  $plasmidMethods: captureMethods,
  $plasmidKey: computedKey,
  $plasmidKeyed: captureKeyed,
  // Stored functions of releases up to 0.6 call this.
  $plasmidScope: scope,
  $plasmidVariable: variable,
  $plasmidSettable: settable,
  $plasmidImported: imported,
  $plasmidExported: exported,
};

export function isVariableName(name: string): boolean {
  return name === "this" || (IDENTIFIER.test(name) && name !== "eval" && name !== "arguments");
}

/**
 * Evaluates an expression outside of any generated scope. It is compiled without eval, so the JIT optimizes it like
 * ordinary code. Compiled code is cached by source text.
 *
 * @throws SyntaxError, or any error thrown by a class body
 */
export function buildStandalone(text: string, strict: boolean): unknown {
  const body = `${strict ? '"use strict";' : ""}return (0, ${text}\n);`;
  if (factories.size >= MAX_CACHED_FACTORIES && !factories.has(body)) factories.clear();
  const compile = () => new Function(...Object.keys(injectedHelpers), PARENT_NAME, "$plasmidBase", body);
  const factory = factories.getOrInsertComputed(body, compile);
  return factory.call(undefined, ...Object.values(injectedHelpers), Parent, Base);
}

/**
 * Returns the source of an expression that creates a `CompiledScope` with these variables, initially undefined, and
 * its first function. Direct eval lets functions decoded later share the scope's variables with earlier ones.
 */
export function scopeSource(names: readonly string[], first = "null", strict = true): string {
  for (const name of names) if (!isVariableName(name)) throw new SyntaxError(`${name} is not a valid variable name`);
  const variables = names.map(name => (name === "this" ? "$plasmidThis" : name));
  const read = `() => ({ __proto__: null, ${names.map((name, i) => `["${name}"]: ${variables[i]}`)} })`;
  if (!names.includes("this"))
    return `(function () {
${names.length === 0 ? "" : `let ${variables};`}
return {
  strict: function ($plasmidText) { "use strict"; return eval($plasmidText); },
  sloppy: function ($plasmidText) { return eval($plasmidText); },
  read: ${read},
  assign: $plasmidValues => { [${variables}] = $plasmidValues; },
  first: (function () { ${strict ? '"use strict"; ' : ""}return (0, ${first}
  ); }).call(undefined),
}; }).call(undefined)`;

  // The `this` of an arrow function may contain the function, so it can only be bound after the function exists. The
  // scope is thus a derived constructor, where `super()` binds it.
  return `new (class extends $plasmidBase { constructor() {
let ${variables};
const $plasmidStrict = $plasmidText => eval($plasmidText);
return {
  strict: $plasmidStrict,
  sloppy: $plasmidStrict,
  read: ${read},
  assign: $plasmidValues => { [${variables}] = $plasmidValues; super($plasmidThis); },
  first: (0, ${first}
  ),
}; } })()`;
}
