/**
 * Finds the tests of a spec that depend on `scaled`, `isLong` or `longOnly`, so that the stage `long` repeats only those.
 * Names are compared without regard to scope, and anything unclear selects the enclosing group: the result may have too
 * many tests, but not too few.
 */
import { type AnyNode, parse } from "acorn";
import { LONG_GROUP } from "./environment.ts";

const transpiler = new Bun.Transpiler({ loader: "ts", target: "bun" });

/** Returns a pattern for the names of the scaled tests in a spec's source, or undefined if all may be scaled. */
export function scaledTestsOf(source: string): string | undefined {
  const { body } = parse(transpiler.transformSync(source), { ecmaVersion: "latest", sourceType: "module" });
  const statements = body.filter(({ type }) => type !== "ImportDeclaration");
  return patternsOf(statements, ["scaled", "isLong"])?.concat(LONG_GROUP).join("|");
}

function patternsOf(statements: readonly AnyNode[], outerNames: readonly string[]): string[] | undefined {
  const names = [...outerNames];
  const isScaled = (node: unknown): boolean => namesIn(node).some(name => names.includes(name));
  const isDeclaration = ({ type }: AnyNode): boolean => /^(Variable|Function|Class)Declaration$/.test(type);
  for (let count = 0; count < names.length; ) {
    count = names.length;
    const declared = statements.filter(isDeclaration).filter(isScaled).flatMap(namesDeclaredBy);
    names.push(...declared.filter(name => !names.includes(name)));
  }

  function patternsIn(node: AnyNode): string[] | undefined {
    if (node.type === "BlockStatement") return patternsOf(node.body, names);
    if (node.type === "ForOfStatement") return isScaled(node.right) ? undefined : patternsIn(node.body);
    if (node.type !== "ExpressionStatement" || node.expression.type !== "CallExpression") return undefined;
    const { callee, arguments: args } = node.expression;
    const [title, work] = args;
    const [kind = ""] = namesIn(callee);
    if (kind === "longOnly") return [];
    if (!/^(describe|test|\w+Test)$/.test(kind)) return undefined;
    const isGroup = kind === "describe" && !isScaled(callee) && work?.type === "ArrowFunctionExpression";
    return (isGroup ? patternsIn(work.body) : undefined) ?? patternsForTitle(title);
  }

  const found = statements.filter(node => !isDeclaration(node) && isScaled(node)).map(patternsIn);
  return found.every(patterns => patterns !== undefined) ? found.flat() : undefined;
}

/** The placeholders of `test.each`. */
const PLACEHOLDER = /%.|\$[\w.]+/;

function patternsForTitle(title: AnyNode | undefined): string[] | undefined {
  if (title?.type !== "Literal" && title?.type !== "TemplateLiteral") return undefined;
  const parts = title.type === "Literal" ? [String(title.value)] : title.quasis.map(({ value }) => value.cooked!);
  return [parts.flatMap(part => part.split(PLACEHOLDER).map(RegExp.escape)).join(".*")];
}

function namesDeclaredBy(node: AnyNode): string[] {
  return node.type === "VariableDeclaration"
    ? node.declarations.flatMap(namesDeclaredBy)
    : namesIn("id" in node && node.id);
}

/** The identifiers in a syntax tree. */
function namesIn(tree: unknown): string[] {
  if (typeof tree !== "object" || tree === null) return [];
  const node = tree as AnyNode;
  return node.type === "Identifier" ? [node.name] : Object.values(node).flatMap(namesIn);
}
