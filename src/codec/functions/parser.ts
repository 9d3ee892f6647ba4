import type { AnyNode, Expression, Node, Program } from "acorn";
import type { Scope, ScopeManager } from "eslint-scope";

/** A syntax tree and its scope analysis. */
export interface Parsed {
  readonly program: Program;
  readonly scopes: ScopeManager;
  /** The global scope. Its unresolved references are the source's free variables. */
  readonly outermost: Scope;
}

/**
 * Parses JavaScript and analyzes its scopes. The parser is loaded lazily, since most applications never need it.
 *
 * @throws SyntaxError
 */
export function parse(text: string, sourceType: "module" | "script"): Parsed {
  const acorn = require("acorn") as typeof import("acorn");
  const scope = require("eslint-scope") as typeof import("eslint-scope");
  const program = acorn.parse(text, { ecmaVersion: "latest", sourceType, ranges: true });
  const scopes = scope.analyze(program as never, { ecmaVersion: 2022, sourceType });
  return { program, scopes, outermost: scopes.globalScope! };
}

/** Returns the expression if the program is a single expression statement, otherwise null. */
export function onlyExpression(program: Program): Expression | null {
  const statement = program.body[0];
  return program.body.length === 1 && statement?.type === "ExpressionStatement" ? statement.expression : null;
}

export function childrenOf(node: Node): Node[] {
  const children: Node[] = [];
  for (const key in node) {
    const value: unknown = (node as Node & Record<string, unknown>)[key];
    if (typeof value !== "object" || value === null) continue;
    if (Array.isArray(value)) {
      for (const child of value) if (isNode(child)) children.push(child);
    } else if (isNode(value)) {
      children.push(value);
    }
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
