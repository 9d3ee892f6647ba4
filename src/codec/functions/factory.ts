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

/** The object that the generated code for a scope returns. */
interface RawScope {
  strict(this: undefined, text: string, parent: unknown): unknown;
  sloppy(this: undefined, text: string, parent: unknown): unknown;
  read(): unknown[];
  assign(values: readonly unknown[]): void;
  first: unknown;
}

type Factory = (...args: unknown[]) => RawScope;

/** Placeholder superclass, used until the real one has been decoded. */
const Parent = class {};

/** Returns its argument when constructed, so `super(value)` binds `this` to `value`. */
function Base(value: object): object {
  return value;
}

const IDENTIFIER = /^[\p{ID_Start}$_][\p{ID_Continue}$\u200c\u200d]*$/u;
const factories = new Map<string, Factory>();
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
 * Creates a scope with these variables, initially undefined, and the scope's first function. That function is compiled
 * without eval, so the JIT optimizes it like ordinary code. Compiled code is cached by source text.
 *
 * @throws SyntaxError
 */
export function compile(names: readonly string[], text: string, strict: boolean): CompiledScope {
  return new CompiledScope(run(`return ${scopeSource(names, text, strict)};`), names);
}

/** Creates a scope nested in `outer`. */
export function nestedScope(
  names: readonly string[],
  outer: { build(text: string, strict: boolean): unknown },
): CompiledScope {
  const source = `($plasmidBase => ${scopeSource(names, "null", true)})`;
  const open = outer.build(source, false) as (base: unknown) => RawScope;
  return new CompiledScope(open(Base), names);
}

/**
 * Evaluates a function that has no captured variables.
 *
 * @throws SyntaxError, or any error thrown by a class body
 */
export function buildStandalone(text: string, strict: boolean): unknown {
  return run(`${strict ? '"use strict";' : ""}return { first: (0, ${text}\n) };`).first;
}

function run(body: string): RawScope {
  let factory = factories.get(body);
  if (factory === undefined) {
    factory = new Function(...Object.keys(injectedHelpers), PARENT_NAME, "$plasmidBase", body) as Factory;
    if (factories.size >= MAX_CACHED_FACTORIES) factories.clear();
    factories.set(body, factory);
  }
  return factory.call(undefined, ...Object.values(injectedHelpers), Parent, Base);
}

/** Lets outside code read, assign and evaluate inside a scope that was generated for decoded functions. */
export class CompiledScope {
  constructor(
    private readonly raw: RawScope & { bind?(value: unknown): void },
    private readonly names: readonly string[],
  ) {}

  get first(): unknown {
    return this.raw.first;
  }

  /** Evaluates a function's source inside the scope. */
  evaluate(text: string, strict: boolean): unknown {
    const { raw } = this;
    return (strict ? raw.strict : raw.sloppy).call(undefined, `(${text}\n)`, Parent);
  }

  read(): object {
    const values: Record<string, unknown> = Object.create(null);
    const variables = this.raw.read();
    for (let i = 0; i < this.names.length; i++) values[this.names[i]!] = variables[i];
    return values;
  }

  /** Sets all variables, in declaration order. */
  assign(values: readonly unknown[]): void {
    const at = this.names.indexOf("this");
    if (at >= 0) this.raw.bind!(values[at]);
    this.raw.assign(values);
  }
}

/**
 * Returns the source of an expression that creates a scope. Direct eval lets functions decoded later share the scope's
 * variables with earlier ones.
 */
function scopeSource(names: readonly string[], first: string, strict: boolean): string {
  for (const name of names) if (!isVariableName(name)) throw new SyntaxError(`${name} is not a valid variable name`);
  return names.includes("this") ? boundScopeSource(names, first) : plainScopeSource(names, first, strict);
}

function plainScopeSource(names: readonly string[], first: string, strict: boolean): string {
  return `(function () {
${names.length === 0 ? "" : `let ${names.join(", ")};`}
return {
  strict: function ($plasmidText, ${PARENT_NAME}) { "use strict"; return eval($plasmidText); },
  sloppy: function ($plasmidText, ${PARENT_NAME}) { return eval($plasmidText); },
  read: function () { return [${names.join(", ")}]; },
  assign: function ($plasmidValues) { [${names.join(", ")}] = $plasmidValues; },
  first: (function () { ${strict ? '"use strict"; ' : ""}return (0, ${first}
  ); }).call(undefined),
}; }).call(undefined)`;
}

/**
 * Like `plainScopeSource`, but for arrow functions that capture `this`. The `this` object may contain the function, so
 * it can only be bound after the function exists. The scope is thus a derived constructor, where `super()` binds it.
 */
function boundScopeSource(names: readonly string[], first: string): string {
  const variables = names.map(name => (name === "this" ? "$plasmidThis" : name));
  return `new (class extends $plasmidBase { constructor() {
let ${variables.join(", ")};
const $plasmidStrict = ($plasmidText, ${PARENT_NAME}) => eval($plasmidText);
return {
  strict: $plasmidStrict,
  sloppy: $plasmidStrict,
  read: () => [${variables.join(", ")}],
  assign: $plasmidValues => { [${variables.join(", ")}] = $plasmidValues; },
  bind: $plasmidValue => { super($plasmidValue); },
  first: (0, ${first}
  ),
}; } })()`;
}
