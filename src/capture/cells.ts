import type { AnyNode, Identifier, Node } from "acorn";
import type { Scope, Variable } from "eslint-scope";
import { type Closure, isShared } from "./closure.ts";
import type { Module } from "./module.ts";
import { startOfBody } from "./syntax.ts";

/**
 * A hidden variable that is declared beside a shared one. Each run of their scope creates both anew, so it tells the
 * codec which closures use the same instance.
 */
export interface Cell {
  readonly name: string;
  readonly variable: Variable;
  /** The code that can see the cell. The declaration is inserted at its start. */
  readonly start: number;
  readonly end: number;
  /** `statement` and `expression` are not inside a block of their own yet. */
  readonly place: "module" | "block" | "statement" | "expression";
}

/**
 * Returns the cells of the shared variables. A variable has none if a closure could not see it, as in the default value
 * of a parameter or in the head of a loop. The codec then finds its instances by probing, which is slower.
 */
export function cellsOf(module: Module, closures: readonly Closure[]): ReadonlyMap<Variable, Cell> {
  const uses = closures.flatMap(({ node, variables }) => variables.map(variable => ({ node, variable })));
  const cells = new Map<Variable, Cell>();
  for (const [variable, users] of Map.groupBy(uses, use => use.variable)) {
    const body = isShared(variable) ? bodyOf(module, variable.scope) : null;
    if (body !== null && users.every(({ node }) => node.start >= body.start && node.end <= body.end))
      cells.set(variable, { name: `$plasmidCell${cells.size + 1}`, variable, ...body });
  }
  return cells;
}

function bodyOf(module: Module, scope: Scope): Pick<Cell, "start" | "end" | "place"> | null {
  const owner = scope.block as unknown as AnyNode;
  if (owner.type === "Program") return { start: startOf(owner), end: owner.end, place: "module" };
  if (owner.type === "SwitchStatement") return { start: owner.start, end: owner.end, place: "statement" };
  const body = /Block/.test(owner.type) ? owner : (owner as { body: AnyNode }).body;
  if (/Block/.test(body.type)) return { start: startOf(body), end: body.end, place: "block" };
  if (owner.type !== "ArrowFunctionExpression") return { start: body.start, end: body.end, place: "statement" };
  const start = startOfBody(module.text, owner);
  return start === null ? null : { start, end: owner.end, place: "expression" };
}

/** Whether other modules may import the variable. */
export function isExported(module: Module, { defs, references, scope }: Variable): boolean {
  const parentOf = (node: unknown) => module.parents.get(node as Node) as AnyNode | undefined;
  const names = references.map(use => use.identifier);
  if (scope === module.scope) {
    const nodes = [...defs.map(({ node, parent }) => parent ?? node), ...names];
    if (nodes.some(node => parentOf(node)?.type.startsWith("Export"))) return true;
  }
  // In CommonJS, esbuild writes `__export(exports, { count: () => count })`, which tsx puts inside a function.
  const callers = names.map(name => parentOf(parentOf(parentOf(parentOf(name)))));
  return callers.some(node => node?.type === "CallExpression" && (node.callee as Identifier).name === "__export");
}

/** Returns the first offset in a block or program where a statement can be inserted, after any directives. */
export function startOf(body: Node): number {
  const { body: statements } = body as Node & { body: (Node & { directive?: string })[] };
  if (body.type === "BlockStatement" && statements[0]?.directive === undefined) return body.start + 1;
  return statements.find(statement => statement.directive === undefined)?.start ?? body.end;
}
