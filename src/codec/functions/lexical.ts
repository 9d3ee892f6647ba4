import type { Class, Node } from "acorn";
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

/** Returns whether a part of the tree uses `import.meta`, which only modules have. */
export function usesImportMeta(node: Node): boolean {
  const uses: LexicalUses = { this: false, super: false, newTarget: false, importMeta: false };
  visit(node, uses, true);
  return uses.importMeta;
}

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
