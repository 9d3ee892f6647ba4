import type { Function as FunctionNode, Node } from "acorn";
import type { Scope } from "eslint-scope";
import { childrenOf } from "./parser.ts";

export interface Range {
  readonly start: number;
  readonly end: number;
}

/**
 * Returns the free variables of a scope. Ignores uses inside `skipped`, and operands of `typeof`, which need not be
 * declared. `typeof arguments` does count, because `arguments` always exists.
 */
export function freeNames(scope: Scope, skipped: readonly Range[]): string[] {
  const names = new Set<string>();
  const typeofOperands = new Set<Node>();
  if (scope.through.length > 0) collectTypeofOperands(scope.block as unknown as Node, typeofOperands);
  for (const { identifier, from } of scope.through) {
    if (isBound(identifier.name, from)) continue;
    const [start, end] = (identifier as unknown as { range: [number, number] }).range;
    if (typeofOperands.has(identifier as unknown as Node) && identifier.name !== "arguments") continue;
    if (!skipped.some(range => start >= range.start && end <= range.end)) names.add(identifier.name);
  }
  return [...names];
}

/** Whether the source declares `name`. The analyzer leaves names unresolved in scopes that contain `eval`. */
function isBound(name: string, from: Scope): boolean {
  for (let scope: Scope | null = from; scope !== null && scope.type !== "with"; scope = scope.upper) {
    if (scope.set.has(name)) return true;
  }
  return false;
}

/** Collects the operand of every `typeof` under `node`. */
function collectTypeofOperands(node: Node, typeofOperands: Set<Node>): void {
  const { operator, argument } = node as Node & { operator?: string; argument?: Node };
  if (node.type === "UnaryExpression" && operator === "typeof") typeofOperands.add(argument as Node);
  for (const child of childrenOf(node)) collectTypeofOperands(child, typeofOperands);
}

/** Returns the `length` implied by a function's parameter list. */
export function lengthOf(fn: FunctionNode): number {
  const end = fn.params.findIndex(param => param.type === "AssignmentPattern" || param.type === "RestElement");
  return end < 0 ? fn.params.length : end;
}
