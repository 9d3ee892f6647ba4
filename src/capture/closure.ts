import type { Class, Function as FunctionNode, Node, ObjectExpression } from "acorn";
import type { Variable } from "eslint-scope";
import { lexicalUses } from "../codec/functions/lexical.ts";
import { childrenOf } from "../codec/functions/parser.ts";
import { type Module, usesJsx } from "./module.ts";

/** A function or class, and what it closes over. */
export interface Closure {
  readonly node: FunctionNode | Class | ObjectExpression;
  /** The variables of enclosing scopes that the function uses. */
  readonly variables: readonly Variable[];
  /** True for an arrow function that uses the enclosing `this`. */
  readonly usesThis: boolean;
  readonly usesJsx: boolean;
}

/** Returns the functions and classes of a module that capture anything or could lose their name, outermost first. */
export function closuresOf(module: Module): Closure[] {
  const found: Closure[] = [];
  // A function is named after the variable that it is assigned to, but not after the box that replaces the variable.
  const shared = module.scopes.scopes.flatMap(scope => scope.variables.filter(isShared));
  const assigned = new Set<unknown>(
    shared.flatMap(({ references }) => references.map(use => module.parents.get(use.identifier as never))),
  );
  const isAssigned = (node: Node, parent = module.parents.get(node)!) =>
    /^Assignment/.test(parent.type) && assigned.has(parent);
  visit(module.program);
  return found;

  function visit(node: Node): void {
    const closure = isCode(node) ? closureOf(module, node) : null;
    if (closure !== null && (closure.variables.length > 0 || closure.usesThis || closure.usesJsx || isAssigned(node)))
      found.push(closure);
    for (const child of childrenOf(node)) visit(child);
  }
}

/** Whether a function can change the variable. Only then could copies of it differ after decoding. */
export function isShared({ defs, references, scope }: Variable): boolean {
  if (defs.length === 0) return false;
  const { type, parent } = defs[0] as unknown as { type: string; parent?: { kind?: string } };
  const isConstant = type === "Variable" ? !/^(let|var)$/.test(parent!.kind!) : type === "ImportBinding";
  if (isConstant || scope.type === "class" || scope.functionExpressionScope) return false;
  // Once a function declaration is reassigned, its name no longer stands for the function itself.
  const isFunction = defs.some(def => def.type === "FunctionName");
  return references.some(use => use.isWrite() && (isFunction || use.from.variableScope !== scope.variableScope));
}

function isCode(node: Node): node is FunctionNode | Class {
  return /^(FunctionExpression|FunctionDeclaration|ArrowFunctionExpression|ClassExpression|ClassDeclaration)$/.test(
    node.type,
  );
}

function closureOf(module: Module, node: FunctionNode | Class): Closure {
  const skipped = isClass(node) ? serializedByValue(node) : [];
  const variables = new Set<Variable>();
  for (const { resolved, identifier } of module.scopes.acquire(node as never)?.through ?? []) {
    // Implicit variables, such as `arguments`, have no declaration.
    if (resolved === null || resolved.defs.length === 0) continue;
    const [at] = (identifier as unknown as { range: [number, number] }).range;
    if (skipped.some(({ start, end }) => at >= start && at < end)) continue;
    // A function declaration can refer to itself by name without capturing it.
    const isItself = node.type === "FunctionDeclaration" && resolved.defs.some(def => (def.node as unknown) === node);
    if (!isItself || isShared(resolved)) variables.add(resolved);
  }
  const usesThis = node.type === "ArrowFunctionExpression" && lexicalUses(node as FunctionNode).this;
  return { node, variables: [...variables], usesThis, usesJsx: module.jsx !== null && usesJsx(node) };
}

export function isClass(node: Node): node is Class {
  return node.type === "ClassExpression" || node.type === "ClassDeclaration";
}

/** Returns the parts of a class that are serialized by value, not as source: the superclass and static initializers. */
function serializedByValue(node: Class): Node[] {
  const statics = node.body.body.filter(
    member => member.type === "StaticBlock" || (member.type === "PropertyDefinition" && member.static),
  );
  return node.superClass ? [node.superClass, ...statics] : statics;
}
