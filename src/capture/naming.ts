import type { Node } from "acorn";

type Loose = Node & Record<string, unknown>;

/**
 * Returns the name that JavaScript infers for an anonymous function or class, quoted as a property key. Wrapping the
 * function in an object with that key preserves the name. Returns "" if no name is inferred, and null if the name is
 * known only at run time.
 */
export function inferredName(node: Node, parents: ReadonlyMap<Node, Node>): string | null {
  const parent = parents.get(node) as Loose;
  switch (parent.type) {
    case "VariableDeclarator":
      return quoted(parent.id as Loose);
    case "AssignmentExpression":
    case "AssignmentPattern":
      return parent.right === node ? quoted(parent.left as Loose) : "";
    case "Property":
    case "PropertyDefinition":
      return parent.value === node ? keyOf(parent) : "";
    case "ExportDefaultDeclaration":
      return '"default"';
    case "JSXExpressionContainer":
      return attributeOf(parents.get(parent) as Loose);
    default:
      return "";
  }
}

function quoted(target: Loose): string {
  return target.type === "Identifier" ? JSON.stringify(target.name) : "";
}

/** Returns the quoted name of a JSX attribute, or "" for other nodes. Attributes compile to object properties. */
function attributeOf(holder: Loose): string {
  if (holder.type !== "JSXAttribute") return "";
  const id = holder.name as Loose;
  const name = id.type === "JSXNamespacedName" ? `${(id.namespace as Loose).name}:${(id.name as Loose).name}` : id.name;
  return name === "__proto__" ? "" : JSON.stringify(name);
}

function keyOf(parent: Loose): string | null {
  const key = parent.key as Loose;
  if (parent.computed === true) return null;
  if (key.type === "PrivateIdentifier") return JSON.stringify(`#${key.name}`);
  const name = key.type === "Identifier" ? key.name : key.value;
  return name === "__proto__" || typeof name === "bigint" ? null : JSON.stringify(String(name));
}
