import type { AnyNode, Expression, Node, Program } from "acorn";
import type { Scope, ScopeManager } from "eslint-scope";

export interface Scopes {
  readonly parents: ReadonlyMap<AnyNode, AnyNode>;
  readonly scopes: ScopeManager;
  /** The global scope. Its unresolved references are the source's free variables. */
  readonly outermost: Scope;
}

/** The syntax tree of a function or class. */
export interface Parsed extends Scopes {
  /** The parsed text: the source, with `WRAPPER_LENGTH` characters on each side. */
  readonly wrapped: string;
  /** For a method or accessor, an object literal that has it. */
  readonly node: Expression;
  readonly strict: boolean;
}

export const WRAPPER_LENGTH = 2;

/** Returns a node's range in the source without its wrapper. */
export function inSource({ start, end }: Node): { start: number; end: number } {
  return { start: start - WRAPPER_LENGTH, end: end - WRAPPER_LENGTH };
}

/**
 * Parses the source of a function, method or class, in strict mode if that works and it is not known to be `sloppy`.
 * Returns null for invalid syntax. The parser is loaded lazily, since most applications never need it.
 */
export function parseFunction(text: string, sloppy = false): Parsed | null {
  const acorn = require("acorn") as typeof import("acorn");
  for (const sourceType of sloppy ? (["script"] as const) : (["module", "script"] as const)) {
    for (const wrapped of [`( ${text}\n)`, `({${text}})`]) {
      try {
        const program = acorn.parse(wrapped, { ecmaVersion: "latest", sourceType, ranges: true });
        const [statement] = program.body;
        if (statement?.type === "ExpressionStatement")
          return { wrapped, node: statement.expression, strict: sourceType === "module", ...analyseScopes(program) };
      } catch (error) {
        if (!(error instanceof SyntaxError)) throw error;
      }
    }
  }
  return null;
}

export function analyseScopes(program: Program): Scopes {
  const { analyze } = require("eslint-scope") as typeof import("eslint-scope");
  const parents = parentsOf(program);
  const scopes = analyze(program as never, { ecmaVersion: 2022, sourceType: program.sourceType, ignoreEval: true });
  return { parents, scopes, outermost: scopes.globalScope! };
}

export function childrenOf(node: Node): Node[] {
  const children: Node[] = [];
  for (const key in node) {
    const value: unknown = (node as Node & Record<string, unknown>)[key];
    if (isNode(value)) children.push(value);
    else if (Array.isArray(value)) for (const child of value) if (isNode(child)) children.push(child);
  }
  return children;
}

/** Maps each descendant to its parent, outermost first. */
export function parentsOf(node: Node, parents = new Map<AnyNode, AnyNode>()): Map<AnyNode, AnyNode> {
  // The TypeScript parser omits some ranges, which the scope analysis needs.
  node.range ??= [node.start, node.end];
  for (const child of childrenOf(node)) parentsOf(child, parents.set(child as AnyNode, node as AnyNode));
  return parents;
}

export function isNode(value: unknown): value is Node {
  return typeof value === "object" && value !== null && typeof (value as Node).type === "string";
}
