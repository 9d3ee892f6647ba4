import type { AnyNode, Function as FunctionNode, Node } from "acorn";

import { childrenOf, type Parsed } from "./parser.ts";

/** The implicit bindings that a function or program uses. */
export interface LexicalUses {
  this: boolean;
  super: boolean;
  newTarget: boolean;
  importMeta: boolean;
}

/** Finds uses of `this`, `super`, `new.target` and `import.meta` in a function or program and its arrow functions. */
export function lexicalUses(root: Node): LexicalUses {
  const uses: LexicalUses = { this: false, super: false, newTarget: false, importMeta: false };
  const visit = (node: AnyNode, isInner: boolean): void => {
    if (node.type === "MetaProperty" && node.meta.name === "import") uses.importMeta = true;
    else if (!isInner) {
      uses.this ||= node.type === "ThisExpression" || node.type === "Super";
      uses.super ||= node.type === "Super";
      uses.newTarget ||= node.type === "MetaProperty";
    }
    for (const child of childrenOf(node)) visit(child as AnyNode, isInner || hasOwnThis(child, node));
  };
  for (const child of childrenOf(root)) visit(child as AnyNode, false);
  return uses;
}

/** The `extends` clause and the computed keys of a class use the enclosing `this`; its members have their own. */
function hasOwnThis(node: Node, parent: AnyNode): boolean {
  if (parent.type === "PropertyDefinition") return node === parent.value;
  return parent.type === "FunctionExpression" || parent.type === "FunctionDeclaration" || parent.type === "StaticBlock";
}

export const IMPORT_META = "import.meta belongs to its module; copy the properties you need into variables";

export interface Range {
  readonly start: number;
  readonly end: number;
}

/**
 * Returns the free variables of a source. Ignores uses inside `skipped`, and operands of `typeof`, which need not be
 * declared. `typeof arguments` does count, because `arguments` always exists.
 */
export function freeNames({ outermost, parents }: Parsed, skipped: readonly Range[]): string[] {
  const names = new Set<string>();
  for (const { identifier } of outermost.through) {
    const { name } = identifier;
    const use = identifier as AnyNode;
    const parent = parents.get(use);
    if (parent?.type === "UnaryExpression" && parent.operator === "typeof" && name !== "arguments") continue;
    if (!skipped.some(({ start, end }) => use.start >= start && use.end <= end)) names.add(name);
  }
  return [...names];
}

/** Returns the `length` implied by a function's parameter list. */
export function lengthOf(fn: FunctionNode): number {
  const end = fn.params.findIndex(param => param.type === "AssignmentPattern" || param.type === "RestElement");
  return end < 0 ? fn.params.length : end;
}
