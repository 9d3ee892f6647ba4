import type { Node } from "acorn";
import type { Scope, Variable } from "eslint-scope";
import type { Closure } from "./closure.ts";
import type { Module } from "./module.ts";

/**
 * The reassigned variables of one scope, which closures must share rather than copy. A declaration inserted at the
 * start of the scope registers them with the codec, and the closures refer to that declaration.
 */
export interface Cell {
  readonly name: string;
  readonly scope: Scope;
  readonly variables: readonly Variable[];
  /** The nearest enclosing scope's cell that closures use together with this one; null if there is none. */
  readonly outer: Cell | null;
  /** The source offset at which the cell's declaration is inserted. */
  readonly at: number;
  /** True for the module scope, where hoisted functions may use the cell before its declaration. */
  readonly isTop: boolean;
}

/** Groups the reassigned variables that closures capture into cells, and returns the cell of each variable. */
export function cellsOf(module: Module, closures: readonly Closure[]): ReadonlyMap<Variable, Cell> {
  const groups = new Groups();
  for (const { node, variables } of closures) {
    const shared = variables.filter(isAssigned);
    for (const variable of shared) groups.join(shared[0]!, variable);
    for (const variable of shared) if (!isVisible(module, variable.scope, node)) groups.exclude(variable);
  }
  const cells = new Map<Variable, Cell>();
  let count = 0;
  for (const group of groups.list()) {
    const byScope = Map.groupBy(group, variable => variable.scope);
    const created = new Map<Scope, Cell>();
    for (const scope of [...byScope.keys()].sort((a, b) => depth(a) - depth(b))) {
      const variables = byScope.get(scope)!;
      const body = bodyOf(module, scope)!;
      const cell: Cell = {
        name: `$plasmidScope${++count}`,
        scope,
        variables,
        outer: nearest(scope.upper, created),
        at: startOf(body),
        isTop: body.type === "Program",
      };
      created.set(scope, cell);
      for (const variable of variables) cells.set(variable, cell);
    }
  }
  return cells;
}

function isAssigned(variable: Variable): boolean {
  return variable.references.some(reference => reference.isWrite() && reference.init !== true);
}

/** Disjoint sets of variables. Two variables are in the same set if some function uses both. */
class Groups {
  private readonly groupOf = new Map<Variable, Set<Variable>>();
  private readonly excluded = new Set<Variable>();

  join(a: Variable, b: Variable): void {
    const into = this.groupOf.get(a) ?? new Set([a]);
    for (const item of this.groupOf.get(b) ?? [b]) into.add(item);
    for (const item of into) this.groupOf.set(item, into);
  }

  exclude(variable: Variable): void {
    this.excluded.add(variable);
  }

  list(): Variable[][] {
    const sets = [...new Set(this.groupOf.values())];
    return sets.map(set => [...set].filter(item => !this.excluded.has(item))).filter(set => set.length > 0);
  }
}

function nearest(scope: Scope | null, created: ReadonlyMap<Scope, Cell>): Cell | null {
  return scope === null ? null : (created.get(scope) ?? nearest(scope.upper, created));
}

function depth(scope: Scope): number {
  return scope.upper === null ? 0 : 1 + depth(scope.upper);
}

/** Whether a declaration inserted at the start of `scope` is visible from the function `node`. */
function isVisible(module: Module, scope: Scope, node: Node): boolean {
  const body = bodyOf(module, scope);
  return body !== null && node.start >= startOf(body) && node.end <= body.end;
}

/** Returns the block that holds a scope's variables, or null if no declaration can be inserted. */
function bodyOf(module: Module, scope: Scope): Node | null {
  if (scope === module.scope) return module.program;
  const block = scope.block as unknown as Node & { body?: Node };
  if (scope.type === "block") return block.type === "BlockStatement" ? block : null;
  if (scope.type !== "function" && scope.type !== "for" && scope.type !== "catch") return null;
  return block.body?.type === "BlockStatement" ? block.body : null;
}

/** Returns the first offset in a block or program where a statement can be inserted, after any directives. */
export function startOf(body: Node): number {
  const { body: statements } = body as Node & { body: (Node & { directive?: string })[] };
  const directives = statements.filter(statement => statement.directive !== undefined);
  if (directives.length > 0) return directives.at(-1)!.end;
  return body.type === "Program" ? (statements[0]?.start ?? body.end) : body.start + 1;
}
