import { isBuiltin } from "node:module";
import { ADVICE } from "../../base/advice.ts";
import { attempt } from "../../base/attempt.ts";
import { isNative } from "../../runtime/values/is-native.ts";
import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import type { DecodeContext } from "../context.ts";
import { builtinName } from "./builtin.ts";
import { PARENT_NAME } from "./class-analysis.ts";
import { captured, type Environment } from "./environment.ts";
import { injectedHelpers, isVariableName } from "./factory.ts";
import { restoredSource } from "./restore-names.ts";
import { keyText, type Source } from "./source.ts";

/** Explains why a function or class can't be sent by value, or returns null. Doesn't check the captured values. */
export function unsupportedCode(fn: Function): string | null {
  const reason = isNative(fn as Callable) ? nativeReason(fn) : sourceReason(fn);
  return reason === null || builtinName(fn) !== null ? null : reason;
}

function sourceReason(fn: Function): string | null {
  const source = restoredSource(fn);
  return source.problem ?? captureReason(fn, source);
}

/** Built-ins whose source looks like an application's. Looking up every function would load all modules (100 ms). */
const SELF_CONTAINED =
  /^(Certificate|EventEmitter|Resolver|Url|blob|eventLoopUtilization|isBuffer|text|toNamespacedPath|toUSVString|triggerAsyncId|urlToHttpOptions)$/;

/** Whether a function is encoded by name, because it is a built-in. */
export function isEncodedByName(fn: Function): boolean {
  // Functions of node:os have source text, but a native `Symbol.toPrimitive` method that can't be rebuilt.
  const mayBeOwn = !isNative(fn as Callable) && !Object.hasOwn(fn, Symbol.toPrimitive);
  const isSuspect = typeof fn.name === "string" && SELF_CONTAINED.test(fn.name);
  return !(mayBeOwn && !isSuspect && sourceReason(fn) === null) && builtinName(fn) !== null;
}

function nativeReason(fn: Function): string {
  if (fn.name.startsWith("bound "))
    return "a bound function has no source; send the original function and its bound values";
  return "it is native code, or a Proxy, and has no source; wrap it in a function that calls it";
}

function captureReason(fn: Function, source: Source): string | null {
  const environment = captured(fn);
  let missing: string[];
  try {
    const given = nonObject(environment);
    if (given !== null)
      return `its captures function returns ${given}; return the variables in an object: capture(fn, () => ({ a, b }))`;
    const bad = environment?.names().find(name => !isVariableName(name));
    if (bad !== undefined) return `it captures ${JSON.stringify(bad)}, which is not a valid variable name`;
    const known = (name: string) => environment?.find(name) != null;
    missing = source.free.filter(name => !known(name) && !(name in globalThis) && !isInjected(name));
    if (source.usesThis && !known("this")) missing.push("this");
    const hole = source.holes.find(
      ({ name }) => known(name) && keyText(environment!.find(name)!.read()[name]) === null,
    );
    if (hole) return `the name of its member [${hole.name}] is a symbol unique to this process; use Symbol.for`;
  } catch (error) {
    // Don't quote a ReferenceError, because JavaScriptCore's message may name the wrong variable.
    const why = error instanceof ReferenceError ? "a variable is not initialised yet" : String(error);
    return `its captured variables can't be read yet: ${why}; encode it later`;
  }
  if (missing.length > 0) return missingReason(fn, missing);
  const ambiguous = source.free.find(
    name => name in globalThis && mayBeImport(name, source) && !environment?.find(name),
  );
  return ambiguous === undefined ? null : ambiguousReason(ambiguous);
}

const STRINGS_AND_COMMENTS = /"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|(?<![:\\])\/\/.*|\/\*[\s\S]*?\*\//g;

/** Whether a global, such as `crypto`, has the name of a built-in module, and may lack what the source needs. */
function mayBeImport(name: string, { text }: Source): boolean {
  if (!isBuiltin(name)) return false;
  const global = Object(Reflect.get(globalThis, name));
  // bun-ignore TS100064: a module that `bun compile` has left out is not the global either.
  if (global === attempt(() => process.getBuiltinModule(name))) return false;
  const isKey = `(?<=[{,]\\s*)${name}\\s*:`;
  const use = new RegExp(`(?<![\\w$]|node:|[^.]\\.)(?!${isKey})${name}(?![\\w$])(?:\\s*\\??\\.([\\w$]+))?`, "g");
  const uses = text.replace(STRINGS_AND_COMMENTS, "").matchAll(use);
  return uses.some(([, member]) => member === undefined || !(member in global));
}

function ambiguousReason(name: string): string {
  return `${name} is not captured, so a reader would get the global ${name}, not the module node:${name}; if you import the module, write capture(fn, () => ({ ${name} })), or preload plasmid-store/capture; if you mean the global, write globalThis.${name}`;
}

const REQUIRE = "require belongs to its module; write await import(…), or import the module at the top of the file";

/** Checks that each captures thunk in the scope chain returns an object. Describes the first that does not. */
function nonObject(environment: Environment | null): string | null {
  for (let scope = environment; scope !== null; scope = scope.outer) {
    const values: unknown = scope.read();
    if (!isObject(values)) return values === null ? "null" : `a ${typeof values}`.replace("a undefined", "undefined");
  }
  return null;
}

/** Whether the decoder provides this variable to all rebuilt code. */
function isInjected(name: string): boolean {
  return name in injectedHelpers || name === PARENT_NAME;
}

function missingReason(fn: Function, missing: readonly string[]): string {
  if (missing.includes("require")) return REQUIRE;
  const names = missing.map(name => (name === "this" ? "this: this" : name)).join(", ");
  const plural = missing.length > 1 ? "are" : "is";
  const name = fn.name === "" || !isVariableName(fn.name) ? "fn" : fn.name;
  // Users can't add `capture` calls to a dependency, and the preload does not rewrite dependencies.
  return `${missing.join(", ")} ${plural} neither captured nor global; write capture(${name}, () => ({ ${names} })), or preload plasmid-store/capture, which does it in ES modules, also for a compiler's helpers; if it is from a package, register() it on both sides`;
}

/** Rejects source text unless the caller enabled the `code` option. */
export function refuseCode(decoder: DecodeContext): void {
  if (decoder.code) return;
  decoder.fail(`the message holds code, which is not evaluated ${ADVICE.ERR_PLASMID_DECODE.api}`);
}
