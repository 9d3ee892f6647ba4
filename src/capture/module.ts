import type { Node, Parser, Program } from "acorn";
import type { Scope, ScopeManager } from "eslint-scope";
import { lexicalUses } from "../codec/functions/lexical.ts";
import { childrenOf, parentsOf } from "../codec/functions/parser.ts";
import { stripTypes } from "./strip-types.ts";
import { correctAssertedArrows } from "./syntax.ts";

/** A parsed module with its types stripped. Node offsets refer to the original source. */
export interface Module {
  readonly text: string;
  readonly program: Program;
  readonly scopes: ScopeManager;
  readonly scope: Scope;
  /** Whether the module uses the CommonJS-style `export = value`. */
  readonly assignsExports: boolean;
  readonly parents: ReadonlyMap<Node, Node>;
  /** The runtime functions that the module's compiled JSX calls; null if it has no JSX. */
  readonly jsx: JsxRuntime | null;
}

/**
 * Parses TypeScript or JavaScript.
 *
 * @throws SyntaxError
 */
export function parseModule(text: string, jsx: boolean): Module {
  const { analyze } = require("eslint-scope") as typeof import("eslint-scope");
  const options = { ecmaVersion: "latest", sourceType: "module", ranges: true, locations: true } as const;
  const parsed = parserFor(jsx).parse(text, options);
  correctAssertedArrows(text, parsed);
  const assignsExports = parsed.body.some(statement => (statement.type as string) === "TSExportAssignment");
  const program = stripTypes(parsed) as Program;
  const parents = parentsOf(program);
  // Modules are strict, so `eval` cannot declare variables in the enclosing scope.
  const scopes = analyze(program as never, { ecmaVersion: 2022, sourceType: "module", jsx: true, ignoreEval: true });
  const scope = scopes.acquire(program as never, true) as Scope;
  let runtime: JsxRuntime | null | undefined;
  return {
    text,
    program,
    scopes,
    scope,
    assignsExports,
    parents,
    // Lazy, because only Bun can compile JSX.
    get jsx() {
      if (runtime === undefined) runtime = jsx && usesJsx(program) ? jsxRuntimeOf(text) : null;
      return runtime;
    },
  };
}

/** The parser classes with and without JSX. They are cached because each new class is JIT-compiled from scratch. */
const parsers = new Map<boolean, typeof Parser>();

function parserFor(jsx: boolean): typeof Parser {
  return parsers.getOrInsertComputed(jsx, () => {
    const acorn = require("acorn") as typeof import("acorn");
    const { tsPlugin } = require("@sveltejs/acorn-typescript") as typeof import("@sveltejs/acorn-typescript");
    return acorn.Parser.extend(tsPlugin({ jsx: jsx ? {} : false }) as never);
  });
}

/** Whether Bun runs the file as an ES module rather than CommonJS, so that an import may be added. */
export function isModule(module: Module, path: string): boolean {
  const { program, scopes, assignsExports } = module;
  if (/\.c[jt]s$/.test(path) || assignsExports) return false;
  const outside = scopes.globalScope!.through.map(({ identifier }) => identifier as Node & { name: string });
  const uses = (...names: string[]) => outside.some(node => names.includes(node.name) && !isMainCheck(module, node));
  if (program.body.some(({ type }) => type.startsWith("Export"))) return true;
  // Bun rejects a file that mixes imports with `module` or `exports`, unless the imports are only types.
  if (uses("module", "exports")) return false;
  if (program.body.some(({ type }) => type.startsWith("Import"))) return true;
  const isCommon = lexicalUses(program).this || uses("require", "__filename", "__dirname");
  return /\.(m?ts|tsx|mjs)$/.test(path) && !isCommon;
}

export function hasModuleSyntax({ program }: Module): boolean {
  return program.body.some(({ type }) => /^(Im|Ex)port/.test(type)) || lexicalUses(program).importMeta;
}

const MAIN_CHECK = /^(?:require\.main\s*[!=]==?\s*module|module\s*[!=]==?\s*require\.main)$/;

/** Whether an identifier is part of `require.main === module`, which Bun also allows in ES modules. */
function isMainCheck({ text, parents }: Module, node: Node): boolean {
  const parent = parents.get(node);
  const comparison = parent?.type === "MemberExpression" ? parents.get(parent) : parent;
  return comparison !== undefined && MAIN_CHECK.test(text.slice(comparison.start, comparison.end));
}

/** The functions that compiled JSX calls. Bun imports them under its own names. */
export interface JsxRuntime {
  /** The module that exports them: `react/jsx-dev-runtime`. */
  readonly module: string;
  /** Maps each name in transpiled code to the name of the export. */
  readonly names: ReadonlyMap<string, string>;
}

const NAME = /\b(jsxDEV|jsxs?|Fragment)_[0-9a-z]{8}\b/g;

/** Transpiles the module to find the JSX runtime functions that it calls. Returns null if there are none. */
function jsxRuntimeOf(text: string): JsxRuntime | null {
  const compiled = new Bun.Transpiler({ loader: "tsx" }).transformSync(text);
  const names = new Map([...compiled.matchAll(NAME)].map(([name, exported]) => [name, exported!]));
  if (names.size === 0) return null;
  const source = /@jsxImportSource\s+(\S+)/.exec(text)?.[1] ?? "react";
  const isDevelopment = [...names.values()].includes("jsxDEV");
  return { module: `${source}/jsx-${isDevelopment ? "dev-" : ""}runtime`, names };
}

/** Whether a node or any of its descendants is JSX. */
export function usesJsx(node: Node): boolean {
  return /^JSX(Element|Fragment)$/.test(node.type) || childrenOf(node).some(usesJsx);
}
