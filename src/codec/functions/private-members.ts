import type { Node } from "acorn";
import { attempt } from "../../base/attempt.ts";
import { onlyExpression, parse } from "./parser.ts";

/** Text before an argument that follows `this`. Compilers for ES5 call it `_this` in a derived class. */
const AFTER_THIS = String.raw`(?<!\.(?:assign|apply|bind|call|set|definePropert\w+))\(_?this\d*,\s*`;

/**
 * Whether a class's instances work only if its constructor has run: it has #private methods or accessors, or it keys a
 * WeakMap or WeakSet by `this`, which is what compilers emit for private members. Minifiers rename their helper
 * functions, so this goes by the form of the calls.
 */
export function declaresPrivateMembers(type: Function): boolean {
  const text = `(${Function.prototype.toString.call(type)})`;
  const parsed = attempt(() => parse(text, "module")) ?? attempt(() => parse(text, "script"));
  const node = parsed && onlyExpression(parsed.program);
  if (!node) return false;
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
    if (method === "set") return !/^\.set\(\w+,[^,()[{]+,/.test(text.slice(end));
    if (method === undefined && !new RegExp(`${AFTER_THIS}$`).test(text.slice(ctor.start, start))) return false;
    if (hasSlotGetter) return true;
    const name = identifier.name.replaceAll("$", "\\$");
    return new RegExp(String.raw`${AFTER_THIS}${name}[,)]|(?<![\w$.])${name}\.(?:get|has)\(this\)`).test(others);
  });
}

/** Returns the source text of the methods and accessors that are not part of the class's `text`. */
function addedMembers(prototype: object | undefined, text: string): string {
  return Object.values(Object.getOwnPropertyDescriptors(prototype ?? {}))
    .flatMap(({ value, get, set }) => [value, get, set])
    .map(member => (typeof member === "function" ? Function.prototype.toString.call(member) : ""))
    .filter(member => !text.includes(member))
    .join("\n");
}
