// Finds sentinels: objects of a module that methods recognize by identity, such as the `NIL` node of a tree, or the
// array that the leaves of sorted-btree share until they have values. An instance that holds one would get a copy of it.

import type { AnyNode, ObjectExpression } from "acorn";
import { isPlainObject } from "../../base/arguments.ts";
import { attempt } from "../../base/attempt.ts";
import { constantOf } from "../automatic/constants.ts";
import { sitesOf } from "../automatic/exports.ts";
import { exportAt } from "../automatic/members.ts";
import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import { constructorOf } from "../classes/unsupported-reasons.ts";
import { parentsOf, parse } from "../functions/parser.ts";
import { ownMethodsOf } from "./private-state.ts";

export interface Sentinel {
  readonly name: string;
  /** The property of an instance that is compared with it. */
  readonly key: string;
  /** Whether a value could be the sentinel, judging by its declaration. The variable itself is out of reach. */
  resembles(value: object): boolean;
}

/** A module may be TypeScript, or too large to parse. Shorter names are left out, because a minifier gives each to many variables. */
const DECLARED = /\b(?:const|let|var) ([\w$]{3,})(?::[^=;\n]{1,80})? ?= ?(?:Object\.freeze\()?(new [\w$]+|\[\]|\{)/g;
const VARIABLES = /(?<![\w$.])[\w$]+(?![\w$.(])/g;

/** Returns the sentinels of an exported class and its superclasses, except for those that travel as constants. */
export function sentinelsOf(type: Callable, isInherited = false): Sentinel[] {
  const parent: unknown = Object.getPrototypeOf(type);
  const found = typeof parent === "function" && parent.prototype ? sentinelsOf(parent as Callable, true) : [];
  const texts = ownMethodsOf(type.prototype).map(String);
  for (const { module } of texts.some(text => /[!=]=|\bcase\b|\.is\(/.test(text)) ? sitesOf(type) : []) {
    const declared = Map.groupBy(module.text().matchAll(DECLARED), match => match[1]);
    // Spares most classes the parser.
    const mayUse = (text: string) => text.match(VARIABLES)?.some(it => declared.has(it) && !text.includes(`${it} = `));
    for (const [key, name] of texts.filter(mayUse).flatMap(comparisonsOf)) {
      const exported = exportAt(module.state?.exports, name);
      const [match] = declared.get(name) ?? [];
      if (match === undefined || (isObject(exported) && constantOf(exported) !== undefined)) continue;
      // A subclass may hold an empty array because it has no use for the property, like the inner nodes of sorted-btree.
      if (!isInherited || match[2] !== "[]") found.push({ name, key, resembles: testFor(match) });
    }
  }
  return found;
}

/** Returns the properties of `this` that a method compares with a variable from outside it, directly or through a local one. */
function comparisonsOf(text: string): (readonly [key: string, name: string])[] {
  const parsed = attempt(() => parse(`({${text}\n})`, "module")) ?? attempt(() => parse(`(${text}\n)`, "script"));
  if (parsed === undefined) return [];
  const parents = parentsOf(parsed.program);
  const references = parsed.scopes.scopes.flatMap(scope => scope.references);
  const keyOf = (node?: AnyNode | null): string | undefined => {
    if (node?.type === "ChainExpression") return keyOf(node.expression);
    if (node?.type === "MemberExpression" && node.object.type === "ThisExpression")
      return nameOf(node.property, node.computed);
    const local = references.find(({ identifier }) => identifier === node)?.resolved?.defs[0];
    if (local?.type !== "Variable") return undefined;
    const [init, binding] = [local.node.init as AnyNode | null, parents.get(local.name as AnyNode)];
    if (binding?.type === "Property" && init?.type === "ThisExpression") return nameOf(binding.key, binding.computed);
    return binding === local.node && init?.type !== "Identifier" ? keyOf(init) : undefined;
  };
  const operandsOf = (node?: AnyNode): readonly AnyNode[] => {
    if (node?.type === "BinaryExpression" && /^[!=]=/.test(node.operator)) return [node.left, node.right];
    if (node?.type === "SwitchCase") return operandsOf(parents.get(node));
    if (node?.type === "SwitchStatement") return [node.discriminant];
    if (node?.type !== "CallExpression" || node.callee.type !== "MemberExpression") return [];
    return nameOf(node.callee.property, false) === "is" ? node.arguments : [];
  };
  return parsed.outermost.through.flatMap(({ identifier }) => {
    const keys = operandsOf(parents.get(identifier as AnyNode)).flatMap(operand => keyOf(operand) ?? []);
    return keys.map(key => [key, identifier.name] as const);
  });
}

function nameOf(key: AnyNode, isComputed: boolean): string | undefined {
  return key.type === "Literal" ? String(key.value) : key.type === "Identifier" && !isComputed ? key.name : undefined;
}

function testFor({ 0: declaration, 2: start, index, input }: RegExpExecArray): Sentinel["resembles"] {
  if (start === "[]") return value => Array.isArray(value) && value.every(item => item === undefined);
  if (start !== "{") return value => `new ${constructorOf(value)?.name}` === start;
  const { parseExpressionAt } = require("acorn") as typeof import("acorn");
  const literal = attempt(() => parseExpressionAt(input, index + declaration.length - 1, { ecmaVersion: "latest" }));
  const properties = (literal as ObjectExpression | undefined)?.properties;
  const has = (value: Record<string, unknown>, property: AnyNode) => {
    if (property.type !== "Property") return false;
    const key = nameOf(property.key, property.computed)!;
    return property.value.type === "Literal" ? value[key] === property.value.value : key in value;
  };
  return value =>
    isPlainObject(value) && properties?.length === Object.keys(value).length && properties.every(it => has(value, it));
}
