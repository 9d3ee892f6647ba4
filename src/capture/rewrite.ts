import type { AnyNode, Class, Function as FunctionNode, Node, ObjectExpression, Property } from "acorn";
import type { Variable } from "eslint-scope";
import { attempt } from "../base/attempt.ts";
import type { Edit } from "../codec/functions/edits.ts";
import type { Range } from "../codec/functions/lexical.ts";
import { type Cell, cellsOf, isExported, startOf } from "./cells.ts";
import { type Closure, closuresOf, isClass, isShared } from "./closure.ts";
import { hasModuleSyntax, isModule, type Module, parseModule } from "./module.ts";
import { outputOf } from "./output.ts";
import { inferredName, skipTrivia } from "./syntax.ts";

const CAPTURE = "$plasmidCapture";
const VARIABLE = "$plasmidVariable";
const SETTABLE = "$plasmidSettable";
const NAMED = "$plasmidNamed";
const METHODS = "$plasmidMethods";
const KEY = "$plasmidKey";
const KEYED = "$plasmidKeyed";
const IMPORTED = "$plasmidImported";
const EXPORTED = "$plasmidExported";

/** Maps each helper that functions/runtime.ts exports to the name under which rewritten modules import it. */
const HELPERS = {
  capture: CAPTURE,
  captureNamed: NAMED,
  variable: VARIABLE,
  settable: SETTABLE,
  captureMethods: METHODS,
  computedKey: KEY,
  captureKeyed: KEYED,
  imported: IMPORTED,
  exported: EXPORTED,
};

/** A quick filter: source that doesn't match contains no function or class. */
const HOLDS_CODE = /=>|\bfunction\b|\bclass\b|\)[^;=){]*\{/;

/** Matches the specifier of an import with attributes, such as `"./a.txt" with { type: "text" }`. */
const ATTRIBUTED = /(["'])([^"'\n]+)\1\s*(?:,\s*\{\s*)?(?:with|assert)\s*(?::\s*)?\{/g;

/** Returns the specifiers that a module imports with attributes. May include false positives. */
export function attributedImports(text: string): string[] {
  return [...text.matchAll(ATTRIBUTED)].map(([, , specifier]) => specifier!);
}

/**
 * Instruments a module so that each function and class records what it captures. Line numbers are preserved.
 *
 * @param runtime absolute path of the module that exports `capture`; null if the helpers are globals
 * @param skipsCommonJs for Node.js, which takes a file of unknown format for CommonJS unless it has module syntax
 * @returns null if nothing is captured, or if the source or the result fails to parse; the module then runs unchanged
 */
export function rewrite(text: string, path: string, runtime: string | null, skipsCommonJs = false): string | null {
  if (!HOLDS_CODE.test(text)) return null;
  // On Node.js, another loader can make the parser fail to load. That must not be cached as a result for this file.
  if (runtime === null) parseModule("", false);
  const module = attempt(() => parseModule(text, /x$/.test(path)));
  if (module === undefined) return null;
  if (runtime !== null && !isModule(module, path)) return null;
  if (skipsCommonJs && !hasModuleSyntax(module)) return null;
  const closures = closuresOf(module);
  const edits = new Rewriter(module, closures).edits();
  if (edits.length === 0) return null;
  const written = edits.map(edit => edit.text).join("");
  const names = Object.entries(HELPERS).filter(([, name]) => written.includes(`${name}(`));
  const imports = names.map(([exported, name]) => `${exported} as ${name}`).join(", ");
  const header = `import { ${imports} } from ${JSON.stringify(runtime)};`;
  return outputOf(text, runtime === null ? edits : [insert(startOf(module.program), header), ...edits], path);
}

/** The methods and accessors of an object that close over anything. */
interface Methods {
  /** Those whose names are not computed. A getter and its setter have the same key. */
  readonly table: Map<string, Closure[]>;
  readonly computed: Closure[];
}

/** Merges the captures of an object's methods. */
function joined(object: ObjectExpression, methods: readonly Closure[]): Closure {
  const variables = [...new Set(methods.flatMap(method => method.variables))];
  return { node: object, variables, usesThis: false, usesJsx: methods.some(method => method.usesJsx) };
}

class Rewriter {
  private readonly cells: ReadonlyMap<Variable, Cell>;
  private readonly methods = new Map<ObjectExpression, Methods>();
  private readonly statements: Edit[] = [];
  private readonly wraps: (Range & { before: string; after: string })[] = [];

  constructor(
    private readonly module: Module,
    private readonly closures: readonly Closure[],
  ) {
    this.cells = cellsOf(module, closures);
  }

  edits(): Edit[] {
    for (const cells of Map.groupBy(this.cells.values(), cell => cell.variable.scope).values()) this.declare(cells);
    for (const closure of this.closures) this.add(closure);
    for (const [object, { table, computed }] of this.methods) {
      const rest = computed.length === 0 ? "" : `, [${this.thunk(joined(object, computed))}]`;
      const entries = [...table].map(([key, all]) => `${key}: [${this.thunk(all[1] ? joined(object, all) : all[0]!)}]`);
      this.wrap(object, `${METHODS}(`, `, { ${entries.join(", ")} }${rest})`);
    }
    // Where wraps meet, the outer one is opened first and closed last.
    const wraps = this.wraps.sort((a, b) => a.start - b.start || b.end - a.end);
    const closing = wraps.map(({ end, after }) => insert(end, after)).reverse();
    return [...closing, ...this.statements, ...wraps.map(({ start, before }) => insert(start, before))];
  }

  private declare(cells: readonly Cell[]): void {
    const cell = cells[0]!;
    const { place } = cell;
    const declarators = cells.map(({ name, variable }) =>
      isExported(this.module, variable) ? `${name} = ${SETTABLE}(() => ${variable.name}, ${setterOf(variable)})` : name,
    );
    // In an import cycle, hoisted functions run before the module's first statement.
    const declaration = `${place === "module" ? "var" : "let"} ${declarators.join(", ")};`;
    if (place === "statement") this.wrap(cell, `{${declaration}`, "}");
    else if (place === "expression") this.wrap(cell, `{${declaration}return(`, ")}");
    else this.statements.push(insert(cell.start, declaration));
  }

  private add(closure: Closure): void {
    const { node } = closure;
    const parent = this.module.parents.get(node)!;
    if (node.type === "FunctionDeclaration") this.addFunctionDeclaration(closure, node as FunctionNode, parent);
    else if (node.type === "ClassDeclaration") this.addClassDeclaration(closure, node as Class, parent);
    else if (parent.type === "Property" && isMethod(parent as Property)) this.addMethod(closure, parent as Property);
    else if (parent.type !== "MethodDefinition") this.addExpression(closure, parent);
  }

  /** A function declaration is hoisted, so its captures are declared at the start of its block. */
  private addFunctionDeclaration(closure: Closure, node: FunctionNode, parent: Node): void {
    if (!node.id) return;
    const block = /^Export/.test(parent.type) ? this.module.parents.get(parent)! : parent;
    const isBlock = /^(Program|BlockStatement|StaticBlock)$/.test(block.type);
    if (!isBlock && block.type !== "SwitchCase") return;
    const at = isBlock ? startOf(block) : node.start;
    this.statements.push(insert(at, `${this.call(closure, node.id.name)};`));
  }

  private addClassDeclaration(closure: Closure, node: Class, parent: Node): void {
    if (node.id) {
      const end = /^Export/.test(parent.type) ? parent.end : node.end;
      this.statements.push(insert(end, `;${this.call(closure, node.id.name)};`));
    } else if (parent.type === "ExportDefaultDeclaration" && this.module.text.startsWith("class", node.start)) {
      this.addExpression(closure, parent);
    }
  }

  /** Records a method of an object literal. `edits` later wraps the whole literal in one call that covers them all. */
  private addMethod(closure: Closure, property: Property): void {
    const object = this.module.parents.get(property) as ObjectExpression;
    const key = this.module.text.slice(property.key.start, property.key.end);
    if ((key === "__proto__" && !property.computed) || object.type !== "ObjectExpression") return;
    const methods = this.methods.getOrInsert(object, { table: new Map(), computed: [] });
    if (property.computed) methods.computed.push(closure);
    else methods.table.getOrInsert(key, []).push(closure);
  }

  private addExpression(closure: Closure, parent: Node): void {
    const { node } = closure;
    const isCalled = parent.type === "CallExpression" && (parent as Node & { callee: Node }).callee === node;
    if (isCalled) return;
    const name = (node as FunctionNode).id ? "" : inferredName(node, this.module.parents);
    if (name === null) {
      if (this.isKeyed(node, parent)) this.addKeyed(closure, parent as Property);
      return;
    }
    const before = name === "" ? `${CAPTURE}(` : `${NAMED}({ ${name}: `;
    const after = name === "" ? "" : ` }, ${name}`;
    const isNew = parent.type === "NewExpression" && (parent as Node & { callee: Node }).callee === node;
    const [open, close] = isNew ? ["(", ")"] : ["", ""];
    // The original may have relied on automatic semicolon insertion. Add one, or the next line could continue the call.
    const end = node.type === "ClassDeclaration" || this.endsStatement(node) ? ";" : "";
    this.wrap(node, `${open}${before}`, `${after}, ${this.thunk(closure)})${close}${end}`);
  }

  /**
   * Whether a function is the value of a computed property in an object literal. Class fields don't qualify, because
   * their values are evaluated later than their keys.
   */
  private isKeyed(node: Node, parent: Node): boolean {
    if (parent.type !== "Property" || !(parent as Property).computed) return false;
    // A class's `extends` clause and keys may use `await` or `yield`, which would break inside a wrapper function.
    return !isClass(node) || !/\b(?:await|yield)\b/.test(this.module.text.slice(node.start, node.end));
  }

  /** Handles a function that is named after a computed key, which is known only when the object is created. */
  private addKeyed(closure: Closure, { key }: Property): void {
    this.wrap(key, `${KEY}(`, ")");
    this.wrap(closure.node, `${KEYED}($plasmidName => ({ [$plasmidName]: `, ` }), ${this.thunk(closure)})`);
  }

  /**
   * Whether the statement ends after this arrow function only through automatic semicolon insertion. Once the function
   * is wrapped in a call, the next line would continue the expression.
   */
  private endsStatement(node: Node): boolean {
    if (node.type !== "ArrowFunctionExpression" || (node as FunctionNode).body.type !== "BlockStatement") return false;
    const { text } = this.module;
    const next = skipTrivia(text, node.end);
    return /[\n\r]/.test(text.slice(node.end, next)) && /[([`+\-*/.<?]/.test(text.charAt(next));
  }

  private wrap({ start, end }: Range, before: string, after: string): void {
    // In `return()=>n`, the call must not join the keyword.
    const gap = /\w/.test(this.module.text[start - 1] ?? "") ? " " : "";
    this.wraps.push({ start, end, before: gap + before, after });
  }

  private call(closure: Closure, name: string): string {
    return `${CAPTURE}(${name}, ${this.thunk(closure)})`;
  }

  /** Returns the source of the function that lists a closure's variables. */
  private thunk({ node, variables, usesThis, usesJsx }: Closure): string {
    const members = variables.map(variable => this.member(variable, node));
    if (usesThis) members.push("this: this");
    if (usesJsx) members.push(...this.jsxMembers(node, usesThis));
    return members.length === 0 ? "() => ({})" : `() => ({ ${members.join(", ")} })`;
  }

  /** Returns `name: value` source text for each JSX runtime function, to be captured like a variable. */
  private jsxMembers(node: Node, usesThis: boolean): string[] {
    const { module, names } = this.module.jsx!;
    const members = [...names].map(
      ([name, exported]) => `${name}: ${EXPORTED}(${JSON.stringify(module)}, "${exported}")`,
    );
    if (node.type === "ArrowFunctionExpression" && !usesThis) members.push("this: undefined");
    return members;
  }

  /** Returns the object literal entry that captures a variable. Package imports are sent by name, not by value. */
  private member(variable: Variable, { start, end }: Node): string {
    const { name, defs, references } = variable;
    if (isShared(variable)) {
      const cell = this.cells.get(variable);
      return `${name}: ${VARIABLE}(() => ${name}, ${cell ? `${cell.name} ??= {}` : setterOf(variable)})`;
    }
    const { node, parent } = defs[0] as unknown as { node: AnyNode; parent?: AnyNode };
    if (parent?.type === "ImportDeclaration") {
      const { type, imported } = node as Node & { imported?: { name?: string; value?: string } };
      const exported = type === "ImportNamespaceSpecifier" ? "" : (imported?.name ?? imported?.value ?? "default");
      return importEntry(name, name, String(parent.source.value), exported);
    }
    const source = COMPILED_IMPORT.exec(this.module.text.slice(node.start, node.end))?.[1];
    if (source === undefined) return name;
    // Capture only the exports that the function uses. The encoder puts their keys into its source.
    const uses = references.map(({ identifier }) => this.module.parents.get(identifier as never)!);
    const paths = uses
      .filter(use => use.start >= start && use.end <= end)
      .map(use => this.module.text.slice(use.start, use.end));
    if (!paths.every(path => /^import_\w+\.[\w$]+$/.test(path))) return importEntry(name, name, source, "");
    return [...new Set(paths)]
      .map(path => importEntry(path.replace(".", "$"), path, source, path.split(".")[1]!))
      .join(", ");
  }
}

/** Matches the declaration to which esbuild compiles an import in CommonJS. */
const COMPILED_IMPORT = /^(?:import_\w+ ?= ?|[\w$]+ ?= ?__toESM\()require\("([^"]+)"\)/;

function importEntry(key: string, value: string, source: string, exported: string): string {
  // Only the exporting module knows whether it reassigns the variable.
  if (/^[./]|^file:/.test(source)) return exported === "" ? key : `${key}: ${VARIABLE}(() => ${value})`;
  return `${key}: ${IMPORTED}(${value}, ${JSON.stringify(source)}, ${JSON.stringify(exported)})`;
}

function insert(at: number, text: string): Edit {
  return { start: at, end: at, text };
}

function setterOf({ name }: Variable): string {
  return `$plasmidValue => ${name} = $plasmidValue`;
}

function isMethod(property: Property): boolean {
  return property.method || property.kind !== "init";
}
