import type { Class, Function as FunctionNode, Node } from "acorn";
import type { Scope } from "eslint-scope";
import { childrenOf } from "./parser.ts";

/** The implicit bindings that a function or program uses. */
export interface LexicalUses {
  this: boolean;
  super: boolean;
  newTarget: boolean;
  importMeta: boolean;
}

/** Finds uses of `this`, `super`, `new.target` and `import.meta` in a function or program and its arrow functions. */
export function lexicalUses(node: Node): LexicalUses {
  const uses: LexicalUses = { this: false, super: false, newTarget: false, importMeta: false };
  for (const child of childrenOf(node)) visit(child, uses, false);
  return uses;
}

export const IMPORT_META = "import.meta belongs to its module; copy the properties you need into variables";

/** `inner` is true inside a nested function that has its own `this`. */
function visit(node: Node, uses: LexicalUses, inner: boolean): void {
  switch (node.type) {
    case "ThisExpression":
      if (!inner) uses.this = true;
      return;
    case "Super":
      if (!inner) {
        uses.super = true;
        uses.this = true;
      }
      return;
    case "MetaProperty":
      if ((node as Node & { meta: { name: string } }).meta.name === "import") uses.importMeta = true;
      else if (!inner) uses.newTarget = true;
      return;
    case "FunctionExpression":
    case "FunctionDeclaration":
      for (const child of childrenOf(node)) visit(child, uses, true);
      return;
    case "ClassExpression":
    case "ClassDeclaration":
      visitClass(node as Class, uses, inner);
      return;
    default:
      for (const child of childrenOf(node)) visit(child, uses, inner);
  }
}

/** Visits a class. Its `extends` clause and computed keys use the enclosing `this`; its members have their own. */
function visitClass(node: Class, uses: LexicalUses, inner: boolean): void {
  if (node.superClass) visit(node.superClass, uses, inner);
  for (const member of node.body.body) {
    if (member.type === "StaticBlock") visit(member, uses, true);
    else {
      if (member.computed) visit(member.key, uses, inner);
      if (member.value) visit(member.value, uses, true);
    }
  }
}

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
