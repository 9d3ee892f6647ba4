import { dirname } from "node:path";
import ts from "typescript-5.9";
import { subpathsOf } from "./exports.ts";

/** The deepest path is that of an option's value inside a method's parameter. Recursive types end here. */
const MAX_DEPTH = 5;

/**
 * What the type declarations offer: types, members, options and their values, fields of results, and error codes. For example
 * `. Store.open(1): OpenOptions`, `. OpenOptions#lifetime = "explicit"` and `. Store#getSync(1)#timeout`. The types are resolved, so moving a
 * member to a base type changes nothing.
 */
export function declarationsOf(checkout: string): string[] {
  const entries = subpathsOf(checkout, "types");
  const files = entries.map(([, file]) => file);
  // The smallest library that has Omit and Promise. Parsing the default one would take most of the time.
  const options = { lib: ["lib.es5.d.ts"], types: [], strict: true, module: ts.ModuleKind.Preserve };
  const program = ts.createProgram(files, options);
  const checker = program.getTypeChecker();
  const modules = entries.map(([subpath, file]) => {
    const module = checker.getSymbolAtLocation(program.getSourceFile(file)!);
    const exported = module === undefined ? [] : checker.getExportsOfModule(module);
    const resolve = (symbol: ts.Symbol) =>
      symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
    return { subpath, symbols: exported.map(symbol => [symbol.name, resolve(symbol)] as const) };
  });
  const exported = new Set(modules.flatMap(({ symbols }) => symbols.map(([, symbol]) => symbol)));
  // A renamed type keeps its old name as an alias, so facts about it hold under both names.
  const namesOf = (type: ts.Type) =>
    [...exported]
      .filter(({ flags }) => flags & ts.SymbolFlags.TypeAlias)
      .filter(alias => checker.getDeclaredTypeOfSymbol(alias) === type)
      .concat(type.symbol)
      .map(({ name }) => name);
  const isPublic = (declaration: ts.Declaration) =>
    declaration.getSourceFile().fileName.startsWith(dirname(files[0]!)) &&
    !(ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier);
  const facts: string[] = [];

  const visit = (path: string, type: ts.Type, depth: number): void => {
    if (depth > MAX_DEPTH) return;
    if (type.isStringLiteral()) return void facts.push(`${path} = ${JSON.stringify(type.value)}`);
    // An exported type has facts of its own.
    if (depth > 0 && exported.has(type.symbol))
      return void facts.push(...namesOf(type).map(name => `${path}: ${name}`));
    if (type.isUnionOrIntersection()) for (const part of type.types) visit(path, part, depth);
    if (!(type.flags & ts.TypeFlags.Object)) return;
    if (checker.isArrayType(type) || type.symbol?.name === "Promise") {
      for (const element of checker.getTypeArguments(type as ts.TypeReference)) visit(path, element, depth + 1);
      return;
    }
    for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
      if (signature.declaration === undefined || !isPublic(signature.declaration)) continue;
      for (const [index, parameter] of signature.parameters.entries()) {
        facts.push(`${path}(${index})`);
        visit(`${path}(${index})`, checker.getTypeOfSymbol(parameter), depth + 1);
      }
      visit(`${path}()`, signature.getReturnType(), depth + 1);
    }
    const separator = checker.getPropertyOfType(type, "prototype")?.flags === PROTOTYPE ? "." : "#";
    for (const member of type.getProperties()) {
      const declaration = member.declarations?.[0];
      const name = declaration && ts.getNameOfDeclaration(declaration);
      if (name === undefined || ts.isPrivateIdentifier(name) || !isPublic(declaration!)) continue;
      facts.push(`${path}${separator}${name.getText()}`);
      visit(`${path}${separator}${name.getText()}`, checker.getTypeOfSymbol(member), depth + 1);
    }
  };

  for (const { subpath, symbols } of modules) {
    for (const [name, symbol] of symbols) {
      facts.push(`${subpath} ${name}`);
      if (symbol.flags & ts.SymbolFlags.Type) visit(`${subpath} ${name}`, checker.getDeclaredTypeOfSymbol(symbol), 0);
      if (symbol.flags & ts.SymbolFlags.Value) visit(`${subpath} ${name}`, checker.getTypeOfSymbol(symbol), 0);
    }
  }
  return facts;
}

/** The flags of the `prototype` of a class. Its other members are static. */
const PROTOTYPE = ts.SymbolFlags.Property | ts.SymbolFlags.Prototype;
