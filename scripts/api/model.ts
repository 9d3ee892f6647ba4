import { dirname } from "node:path";
import ts from "typescript-5.9";
import { type Declarations, type Entry, emitDeclarations, packageEntries } from "./emit.ts";

/** A name with all its declarations. */
export interface Declared {
  name: string;
  nodes: readonly ts.Declaration[];
}

/** The public names of one entry. All lists are sorted by name. */
export interface EntryApi extends Entry {
  exported: readonly Declared[];
  /** Types that the exports refer to, but that consumers cannot import. */
  local: readonly Declared[];
  /** Names that this entry uses or re-exports, but that another entry declares. */
  foreign: readonly { name: string; from: Entry; reexported: boolean }[];
  /** The name of the export that is also the default export, if there is one. */
  defaultName: string | undefined;
}

export interface PublicApi {
  entries: readonly EntryApi[];
  /** Parts of the declarations that are not public: private and internal members, and base classes that no entry exports. */
  hidden: ReadonlySet<ts.Node>;
}

/** Reads the public API from the sources. */
export async function readApi(): Promise<PublicApi> {
  const entries = packageEntries();
  return new ApiReader(entries, await emitDeclarations(entries)).read();
}

class ApiReader {
  readonly #entries: readonly Entry[];
  readonly #declarations: Declarations;
  readonly #exports = new Map<Entry, Map<string, ts.Symbol>>();
  readonly #hidden = new Set<ts.Node>();

  constructor(entries: readonly Entry[], declarations: Declarations) {
    this.#entries = entries;
    this.#declarations = declarations;
    for (const entry of entries) {
      const { checker, file } = declarations;
      const module = checker.getSymbolAtLocation(file(entry.source));
      const exported = module === undefined ? [] : checker.getExportsOfModule(module);
      const symbols = exported.map(symbol => [symbol.name, this.#resolve(symbol)] as const);
      this.#exports.set(entry, new Map(symbols.filter(([, symbol]) => !symbol.declarations!.some(isInternal))));
    }
  }

  read(): PublicApi {
    return { entries: this.#entries.map(entry => this.#readEntry(entry)), hidden: this.#hidden };
  }

  #readEntry(entry: Entry): EntryApi {
    const exported: Declared[] = [];
    const local: Declared[] = [];
    const foreign: EntryApi["foreign"][number][] = [];
    const names = new Map<string, ts.Symbol>();
    const add = (symbol: ts.Symbol, name: string, isExported: boolean) => {
      const known = names.get(name);
      if (known === symbol || (known !== undefined && textOf(known) === textOf(symbol))) return;
      if (known !== undefined) throw new Error(`${entry.specifier} needs two types named ${name}: rename one`);
      names.set(name, symbol);
      const owner = this.#ownerOf(symbol);
      if (owner !== undefined && owner !== entry) {
        foreign.push({ name, from: owner, reexported: isExported });
        return;
      }
      const nodes = symbol.declarations!;
      (isExported ? exported : local).push({ name, nodes });
      for (const needed of nodes.flatMap(node => this.#neededBy(node))) {
        add(needed, needed.name, this.#exports.get(entry)!.get(needed.name) === needed);
      }
    };
    for (const [name, symbol] of this.#exports.get(entry)!) if (name !== "default") add(symbol, name, true);
    const defaultName = this.#exports.get(entry)!.get("default")?.name;
    const byName = (a: { name: string }, b: { name: string }) => (a.name < b.name ? -1 : 1);
    return {
      ...entry,
      defaultName,
      exported: exported.sort(byName),
      local: local.sort(byName),
      foreign: foreign.sort(byName),
    };
  }

  /**
   * Returns the entry that declares a symbol. If several entries export a class, only the one whose directory contains
   * it declares it, so that TypeScript sees a single type.
   */
  #ownerOf(symbol: ts.Symbol): Entry | undefined {
    const source = this.#declarations.sourceOf(symbol.declarations![0]!)!;
    const directory = (entry: Entry) => `${dirname(entry.source)}/`;
    return this.#entries
      .filter(entry => [...this.#exports.get(entry)!.values()].includes(symbol))
      .sort((a, b) => directory(b).length - directory(a).length)
      .find((entry, _, all) => source.startsWith(directory(entry)) || entry === all.at(-1));
  }

  /** Returns the package's types that a declaration's public part refers to, and marks its other parts as hidden. */
  #neededBy(declaration: ts.Node): ts.Symbol[] {
    const found: ts.Symbol[] = [];
    const visit = (node: ts.Node): void => {
      if (isHiddenMember(node) || this.#isHiddenBase(node)) {
        this.#hidden.add(node);
        return;
      }
      if (ts.isImportTypeNode(node)) throw new Error(`${node.getText()} is inferred: write the type in the source`);
      const symbol = ts.isIdentifier(node) ? this.#topLevelSymbol(node) : undefined;
      if (symbol !== undefined) found.push(symbol);
      ts.forEachChild(node, visit);
    };
    ts.forEachChild(declaration, visit);
    return found;
  }

  #isHiddenBase(node: ts.Node): boolean {
    if (!ts.isExpressionWithTypeArguments(node) || !ts.isClassDeclaration(node.parent.parent)) return false;
    const base = this.#topLevelSymbol(node.expression);
    if (base === undefined || this.#ownerOf(base) !== undefined) return false;
    // A class between two public ones is declared without being exported, or its subclass would lose their members.
    const declaration = base.declarations![0]!;
    // A constant with a constructor type stands for a class of the runtime, whose members are public.
    if (!ts.isClassDeclaration(declaration))
      return !(ts.isVariableDeclaration(declaration) && declaration.type && ts.isConstructorTypeNode(declaration.type));
    const next = declaration.heritageClauses?.find(({ token }) => token === ts.SyntaxKind.ExtendsKeyword)?.types[0];
    return next === undefined || this.#topLevelSymbol(next.expression) === undefined || this.#isHiddenBase(next);
  }

  /** Resolves a name to a top-level symbol of this package, if it is one. */
  #topLevelSymbol(name: ts.Node): ts.Symbol | undefined {
    const symbol = this.#declarations.checker.getSymbolAtLocation(name);
    if (symbol === undefined) return undefined;
    const resolved = this.#resolve(symbol);
    const declaration = resolved.declarations?.[0];
    if (declaration === undefined || this.#declarations.sourceOf(declaration) === undefined) return undefined;
    return ts.isSourceFile(statementOf(declaration).parent) ? resolved : undefined;
  }

  #resolve(symbol: ts.Symbol): ts.Symbol {
    const { checker } = this.#declarations;
    return symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
  }
}

/** Returns the statement that contains a variable declaration. Any other declaration is itself a statement. */
export function statementOf(declaration: ts.Node): ts.Node {
  return ts.isVariableDeclaration(declaration) ? declaration.parent.parent : declaration;
}

/** A symbol's source without comments, used to recognize identical types declared in different modules. */
function textOf(symbol: ts.Symbol): string {
  return symbol.declarations!.map(node => statementOf(node).getText()).join("\n");
}

/** Whether a comment marks a declaration with `@internal`. */
export function isInternal(node: ts.Node): boolean {
  return ts.getJSDocTags(node).some(tag => tag.tagName.text === "internal");
}

function isHiddenMember(node: ts.Node): boolean {
  if (!ts.isClassElement(node) && !ts.isTypeElement(node)) return false;
  if (isInternal(node)) return true;
  // Keep a private constructor in the declarations, so that TypeScript forbids calling it.
  if (ts.isConstructorDeclaration(node)) return false;
  const { name } = node;
  if (name !== undefined && ts.isPrivateIdentifier(name)) return true;
  const hasOwnSymbol = name !== undefined && ts.isComputedPropertyName(name) && !name.getText().startsWith("[Symbol.");
  if (hasOwnSymbol && ts.getJSDocPublicTag(node) === undefined) return true;
  return (ts.getCombinedModifierFlags(node) & (ts.ModifierFlags.Private | ts.ModifierFlags.Protected)) !== 0;
}
