import type { AnyNode, Node } from "acorn";
import { escaped } from "../automatic/members.ts";
import { childrenOf, parseFunction } from "./parser.ts";
import { sourceOf } from "./source.ts";

/** Text before an argument that follows `this`. Compilers for ES5 call it `_this` in a derived class. */
const AFTER_THIS = String.raw`(?<!\.(?:assign|apply|bind|call|set|definePropert\w+))\(_?this\d*,\s*`;

/**
 * Whether a class's instances work only if its constructor has run: it has #private methods or accessors, or it keys a
 * WeakMap or WeakSet by `this`, which is what compilers emit for private members. Minifiers rename their helper
 * functions, so this goes by the form of the calls.
 */
export function declaresPrivateMembers(type: Function): boolean {
  const parsed = parseFunction(Function.prototype.toString.call(type));
  if (parsed === null) return false;
  const { node, wrapped: text } = parsed;
  const methods = node.type === "ClassExpression" ? node.body.body.filter(m => m.type === "MethodDefinition") : null;
  if (methods?.some(method => !method.static && method.key.type === "PrivateIdentifier")) return true;
  const ctor = methods === null ? node : methods.find(method => method.kind === "constructor");
  if (ctor === undefined) return false;
  const added = addedMembers(type.prototype, text);
  // A decorated `accessor` is defined outside the class, where its WeakMap has another name.
  const hasSlotGetter = methods !== null && /^get\b.*\{\s*return [\w$]+\(this,\s*[\w$]+\)/m.test(added);
  const others = methods === null ? added : text.slice(0, ctor.start) + text.slice(ctor.end);
  return parsed.outermost.through.some(({ identifier }) => {
    const { start, end } = identifier as unknown as Node;
    if (start < ctor.start || end > ctor.end) return false;
    const method = /^\.(set|add)\(_?this\d*[,)]/.exec(text.slice(end))?.[1];
    // `Reflect.set(this, key, value)` and the like have a third argument.
    if (method === "set" && /^\.set\(\w+,[^,()[{]+,/.test(text.slice(end))) return false;
    // A constructor may fill a cache early, as that of bson's ObjectId does on request.
    if (method === "set") return !isConditional(ctor, start) || !isOnlyCache(identifier.name, type.prototype);
    if (method === undefined && !new RegExp(`${AFTER_THIS}$`).test(text.slice(ctor.start, start))) return false;
    if (hasSlotGetter) return true;
    const name = escaped(identifier.name);
    return new RegExp(String.raw`${AFTER_THIS}${name}[,)]|(?<![\w$.])${name}\.(?:get|has)\(this\)`).test(others);
  });
}

/** A variable or a static field, as in `Account.#balances.get(this)`. */
const LOOKUP = /(?<![\w$.#])([\w$]+(?:\.#?[\w$]+)*)\.get\(this\)/g;

/** Whether a method reads a WeakMap by `this` and depends on the entry, unlike one that fills a cache when it misses. */
export function readsState(method: Function): boolean {
  const { text, free } = sourceOf(method);
  // A method that names a #private member can't be parsed alone, so its free variables are unknown.
  const isOuter = (path: string) =>
    path.includes("#") || path.startsWith("this.constructor.") || free.includes(path.split(".")[0]!);
  return text.matchAll(LOOKUP).some(([, path]) => isOuter(path!) && useOf(path!, text) === "state");
}

/** How a method uses a WeakMap. The entry of a cache depends neither on the previous one nor on the caller. */
function useOf(name: string, text: string): "state" | "cache" | "none" {
  const map = String.raw`(?<![\w$.])${escaped(name)}\.`;
  const read = String.raw`${map}get\(this\)`;
  if (!new RegExp(read).test(text)) return "none";
  const stored = [...text.matchAll(new RegExp(String.raw`${map}set\(this,`, "g"))].map(({ 0: start, index }) =>
    upToClosing(text.slice(index + start.length)),
  );
  if (stored.length === 0) return new RegExp(read + COMPUTED_FALLBACK).test(text) ? "cache" : "state";
  const parameters = /\(([^)]*)/
    .exec(text)![1]!
    .split(",")
    .flatMap(parameter => /[\w$]+/.exec(parameter) ?? []);
  const inputs = [read, ...parameters.map(parameter => String.raw`(?<![\w$.])${escaped(parameter)}(?![\w$])`)];
  return new RegExp(inputs.join("|")).test(stored.join()) ? "state" : "cache";
}

/** Returns the text before the first unmatched closing parenthesis. */
function upToClosing(text: string): string {
  let depth = 0;
  for (const { 0: bracket, index } of text.matchAll(/[()]/g)) {
    depth += bracket === "(" ? 1 : -1;
    if (depth < 0) return text.slice(0, index);
  }
  return text;
}

/** As in `?? compute(this)` or `|| this.compute()`. */
const COMPUTED_FALLBACK = String.raw`\s*(?:\?\?|\|\|)\s*(?:[\w$.]+\(this\b|this\.[\w$]+\()`;

function isOnlyCache(name: string, prototype: object): boolean {
  const uses = membersOf(prototype).map(text => useOf(name, text));
  return uses.includes("cache") && !uses.includes("state");
}

/** Whether the code at `position` is in a branch of an `if`, or after `&&`. */
function isConditional(part: Node, position: number): boolean {
  const child = childrenOf(part).find(({ start, end }) => start <= position && position < end);
  if (child === undefined) return false;
  const node = part as AnyNode;
  if (node.type === "IfStatement" ? child !== node.test : node.type === "LogicalExpression" && child === node.right)
    return true;
  return isConditional(child, position);
}

/** Returns the source text of the methods and accessors that are not part of the class's `text`. */
function addedMembers(prototype: object | undefined, text: string): string {
  return membersOf(prototype ?? {})
    .filter(member => !text.includes(member))
    .join("\n");
}

function membersOf(prototype: object): string[] {
  return Object.entries(Object.getOwnPropertyDescriptors(prototype))
    .flatMap(([key, { value, get, set }]) => (key === "constructor" ? [] : [value, get, set]))
    .map(member => (typeof member === "function" ? Function.prototype.toString.call(member) : ""));
}
