// Finds sentinels: objects of a module that methods recognize by identity, such as the `NIL` node of a tree, or the
// array that the leaves of sorted-btree share until they have values. An instance that holds one would get a copy of it.

import type { AnyNode, Options } from "acorn";
import type { Reference } from "eslint-scope";
import { isPlainObject } from "../../base/arguments.ts";
import { attempt } from "../../base/attempt.ts";
import { constantOf } from "../automatic/constants.ts";
import { sitesOf } from "../automatic/exports.ts";
import { escaped, exportAt } from "../automatic/members.ts";
import type { LoadedModule } from "../automatic/modules.ts";
import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import { constructorOf } from "../classes/unsupported-reasons.ts";
import { analyseScopes, parseFunction, type Scopes } from "../functions/parser.ts";
import { ownMethodsOf } from "./private-state.ts";

export interface Sentinel {
  readonly name: string;
  /** The property of an instance that is compared with it. */
  readonly key: string;
  /** Whether a value could be the sentinel, judging by its declaration. The variable itself is out of reach. */
  resembles(value: object): boolean;
}

/** A property of `this`, and the variable that code compares it with. */
interface Comparison {
  /** The names of both. */
  readonly id: string;
  readonly key: string;
  readonly variable: Reference;
}

/** Returns the sentinels of an exported class and its superclasses, except for those that travel as constants. */
export function sentinelsOf(type: Callable, isInherited = false): Sentinel[] {
  const parent: unknown = Object.getPrototypeOf(type);
  const found = typeof parent === "function" && parent.prototype ? sentinelsOf(parent as Callable, true) : [];
  const methods = ownMethodsOf(type.prototype).map(String).filter(mayCompare);
  const comparisons = methods.flatMap(text => parseFunction(text) ?? []).flatMap(comparisonsIn);
  const outer = comparisons.filter(({ variable }) => variable.resolved === null);
  for (const { id, key, variable } of new Map(outer.map(it => [it.id, it])).values()) {
    const { name } = variable.identifier;
    for (const { module } of sitesOf(type)) {
      const exported = exportAt(module.state?.exports, name);
      if (isObject(exported) && constantOf(exported) !== undefined) continue;
      // A subclass may hold an empty array because it has no use for the property, like the inner nodes of sorted-btree.
      const resembles = (value: object) =>
        !(isInherited && Array.isArray(value)) &&
        initializersIn(module)
          .get(id)
          ?.some(node => isResultOf(node, value)) === true;
      found.push({ name, key, resembles });
    }
  }
  return found;
}

const LITERAL = String.raw`(?:null|undefined|void|true|false|typeof|this)\b|[\d"']`;
const VARIABLE = String.raw`(?<![\w$.])(?!${LITERAL})([\w$]+)(?![\w$.(]|\?\.)`;
const OPERANDS = new RegExp(
  String.raw`${VARIABLE}(?=[\s)]*[!=]==?(?!=|\s*(?!this)(?:${LITERAL})))|(?<=(?:[!=]=|\bcase\b|\*/|\.is\((?:[^,]*,)?)[\s(]*)${VARIABLE}`,
  "g",
);

/** Spares most classes the parser: a method that compares only literals, properties and its own variables has no sentinel. */
function mayCompare(text: string): boolean {
  const isLocal = (name: string) =>
    new RegExp(String.raw`(?:^[^)]*[(,]\s*|\b(?:const|let|var) )${escaped(name)}(?![\w$])`).test(text);
  return text.includes("this") && text.matchAll(OPERANDS).some(([, left, right]) => !isLocal(left ?? right!));
}

/** By the exports of a module, which a reload replaces. */
const initializers = new WeakMap<object, Map<string, AnyNode[]>>();

/**
 * Returns what a module assigns to the variables that it compares with a property, by `Comparison.id`. That takes
 * long, so it waits until an instance has an object in such a property.
 */
function initializersIn(module: LoadedModule): Map<string, AnyNode[]> {
  return initializers.getOrInsertComputed((module.state?.exports as object) ?? module, () => {
    const found = new Map<string, AnyNode[]>();
    for (const { id, variable } of attempt(() => comparisonsIn(parseModule(module))) ?? []) {
      const { resolved, from } = variable;
      if (resolved === null || resolved.scope.variableScope === from.variableScope) continue;
      const assigned = resolved.references.flatMap(({ writeExpr }) => (writeExpr as AnyNode | null) ?? []);
      found.getOrInsert(id, []).push(...assigned);
    }
    return found;
  });
}

function parseModule(module: LoadedModule): Scopes {
  let { Parser } = require("acorn") as typeof import("acorn");
  if (/\.(?:[cm]?ts|[jt]sx)$/.test(module.file)) {
    const { tsPlugin } = require("@sveltejs/acorn-typescript") as typeof import("@sveltejs/acorn-typescript");
    Parser = Parser.extend(tsPlugin({ jsx: module.file.endsWith("x") && {} }) as never);
  }
  const parse = (sourceType: Options["sourceType"]) =>
    Parser.parse(module.text(), { ecmaVersion: "latest", sourceType, locations: true });
  return analyseScopes(attempt(() => parse("module")) ?? { ...parse("commonjs"), sourceType: "module" });
}

/** Returns the comparisons of a variable with a property of `this`, directly or through a local variable. */
function comparisonsIn({ parents, scopes }: Scopes): Comparison[] {
  const references = new Map(
    scopes.scopes.flatMap(scope => scope.references).map(it => [it.identifier as AnyNode, it]),
  );
  const keyOf = (operand?: AnyNode | null): string | undefined => {
    const node = operand && unwrapped(operand);
    if (node?.type === "MemberExpression" && node.object.type === "ThisExpression")
      return nameOf(node.property, node.computed);
    const local = references.get(node!)?.resolved?.defs[0];
    if (local?.type !== "Variable") return undefined;
    const [init, binding] = [local.node.init as AnyNode | null, parents.get(local.name as AnyNode)];
    if (binding?.type === "Property" && init?.type === "ThisExpression") return nameOf(binding.key, binding.computed);
    return binding === local.node && init?.type !== "Identifier" ? keyOf(init) : undefined;
  };
  const operandsOf = (node?: AnyNode): readonly AnyNode[] => {
    if (node?.type === "BinaryExpression" && /^[!=]=/.test(node.operator)) return [node.left, node.right];
    if (node?.type === "SwitchCase" || (node && unwrapped(node) !== node)) return operandsOf(parents.get(node));
    if (node?.type === "SwitchStatement") return [node.discriminant];
    if (node?.type !== "CallExpression" || node.callee.type !== "MemberExpression") return [];
    return nameOf(node.callee.property, false) === "is" ? node.arguments : [];
  };
  return [...references].flatMap(([identifier, variable]) =>
    operandsOf(parents.get(identifier))
      .flatMap(operand => keyOf(operand) ?? [])
      .map(key => ({ id: `${variable.identifier.name} ${key}`, key, variable })),
  );
}

/** Skips the node of an optional chain, and the assertions of TypeScript. */
function unwrapped(node: AnyNode): AnyNode {
  return /^(?:Chain|TS)/.test(node.type) && "expression" in node ? unwrapped(node.expression as AnyNode) : node;
}

function nameOf(key: AnyNode, isComputed: boolean): string | undefined {
  return key.type === "Literal" ? String(key.value) : key.type === "Identifier" && !isComputed ? key.name : undefined;
}

/** Whether a value could be the result of an expression that creates an object. */
function isResultOf(expression: AnyNode, value: object): boolean {
  const node = unwrapped(expression);
  const lastName = (callee: AnyNode) => nameOf(callee.type === "MemberExpression" ? callee.property : callee, false);
  if (node.type === "CallExpression" && lastName(node.callee) === "freeze")
    return node.arguments.some(argument => isResultOf(argument, value));
  if (node.type === "NewExpression") return lastName(node.callee) === constructorOf(value)?.name;
  if (node.type === "ArrayExpression")
    return node.elements.length === 0 && Array.isArray(value) && value.every(item => item === undefined);
  if (node.type !== "ObjectExpression" || !isPlainObject(value)) return false;
  const has = (property: AnyNode) => {
    if (property.type !== "Property") return false;
    const key = nameOf(property.key, property.computed)!;
    return property.value.type === "Literal" ? value[key] === property.value.value : key in value;
  };
  return node.properties.length === Object.keys(value).length && node.properties.every(has);
}
