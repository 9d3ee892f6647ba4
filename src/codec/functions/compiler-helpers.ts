import type { AnyNode } from "acorn";

const RUN =
  'new Promise((ok, fail) => { const it = f.apply(self, args), on = k => v => { try { const r = it[k](v); r.done ? ok(r.value) : Promise.resolve(r.value).then(on("next"), on("throw")); } catch (e) { fail(e); } }; on("next")(); })';

/** Equivalents of the helpers that esbuild, tsc and swc declare at the top of a module, where no thunk can list them. */
const HELPERS = Object.entries({
  __name: '(f, value) => Object.defineProperty(f, "name", { value, configurable: true })',
  "__publicField _define_property":
    "(o, k, value) => Object.defineProperty(o, k, { value, writable: true, enumerable: true, configurable: true })",
  "__spreadValues _object_spread":
    "(...all) => all.reduce((a, b) => Object.defineProperties(a, Object.getOwnPropertyDescriptors({ ...b })))",
  "__spreadProps _object_spread_props": "(a, b) => Object.defineProperties(a, Object.getOwnPropertyDescriptors(b))",
  "__objRest __rest _object_without_properties": "({ ...o }, keys) => (keys.forEach(k => delete o[k]), o)",
  __using:
    "(all, o, isAsync) => { const f = (isAsync && o?.[Symbol.asyncDispose]) || o?.[Symbol.dispose]; all.push([isAsync, o == null ? () => {} : f.bind(o)]); return o; }",
  __callDispose:
    "(all, error, failed) => { const fail = e => { error = failed ? new SuppressedError(e, error) : e; failed = true; }, next = () => { for (let it; (it = all.pop()); ) try { const r = it[1](); if (it[0]) return Promise.resolve(r).catch(fail).then(next); } catch (e) { fail(e); } if (failed) throw error; }; return next(); }",
  __async: `(self, args, f) => ${RUN}`,
  __awaiter: `(self, args, _, f) => ${RUN}`,
  _async_to_generator: `f => function (...args) { const self = this; return ${RUN}; }`,
});

/** Returns the source of the helper that a free variable names, if any. Bundlers number the names that collide. */
export function helperNamed(name: string): string | undefined {
  return HELPERS.find(([names]) => names.split(" ").includes(name.replace(/\$?\d{1,3}$/, "")))?.[1];
}

/** Whether a variable is used like a minified `__name`: called with a name, exactly where a function gets its own. */
export function namesFunction(use: AnyNode, parents: ReadonlyMap<unknown, AnyNode>): boolean {
  const call = parents.get(use)!;
  if (call.type !== "CallExpression" || call.callee !== use || call.arguments.length !== 2) return false;
  const [target, name] = call.arguments as [AnyNode, AnyNode];
  if (name.type !== "Literal" || typeof name.value !== "string") return false;
  let holder = parents.get(call)!;
  if (/Function|Class/.test(target.type))
    return /Declarator|Assignment|Property/.test(holder.type) || Boolean(Reflect.get(target, "id"));
  // A minifier merges the call into the next statement.
  while (!Array.isArray(Reflect.get(holder, "body"))) holder = parents.get(holder)!;
  if (target.type !== "Identifier") return target.type === "ThisExpression" && holder.type === "StaticBlock";
  const before = (Reflect.get(holder, "body") as AnyNode[]).findLast(({ end }) => end <= call.start);
  return before?.type === "FunctionDeclaration" && before.id?.name === target.name;
}
