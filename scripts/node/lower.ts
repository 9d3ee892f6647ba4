/**
 * Rewrites calls of the standard methods that Node.js 24 lacks into calls of functions, so that the sources can use them
 * and no global is patched. Lines stay where they are.
 */
import { type AnyNode, parse } from "acorn";

/** The receiver becomes the first argument. */
const HELPERS: Readonly<Record<string, string>> = {
  getOrInsert: "(map, key, value) => { if (map.has(key)) return map.get(key); map.set(key, value); return value; }",
  getOrInsertComputed:
    "(map, key, compute) => { if (map.has(key)) return map.get(key); const value = compute(key); map.set(key, value); return value; }",
  toHex: 'bytes => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("hex")',
  fromHex: '(type, digits) => new type(Buffer.from(digits, "hex"))',
};

const CALLED = new RegExp(`\\.(${Object.keys(HELPERS).join("|")})\\(`);

/** Declares the functions that lowered code calls, in one line. */
export const LOWERING_HELPERS: string = Object.entries(HELPERS)
  .map(([name, code]) => `const $${name} = ${code};`)
  .join(" ");

type Edit = readonly [start: number, end: number, text: string];

export function lower(code: string): string {
  if (!CALLED.test(code)) return code;
  const edits = editsOf(parse(code, { ecmaVersion: "latest", sourceType: "module" }), code, []);
  let result = "";
  let at = 0;
  // The sort is stable, so an outer call stays before the inner one that starts at the same place.
  for (const [start, end, text] of edits.sort((a, b) => a[0] - b[0])) {
    result += code.slice(at, start) + text;
    at = end;
  }
  return result + code.slice(at);
}

function editsOf(node: AnyNode, code: string, edits: Edit[]): Edit[] {
  if (node.type === "CallExpression" && node.callee.type === "MemberExpression") {
    const { object, property, computed } = node.callee;
    if (!computed && property.type === "Identifier" && Object.hasOwn(HELPERS, property.name)) {
      if (isInOptionalChain(node)) throw new Error(`cannot lower ${code.slice(node.start, node.end)}: avoid ?. there`);
      const dot = code.lastIndexOf(".", property.start);
      edits.push([node.start, node.start, `$${property.name}(`], [Math.max(dot, object.end), property.end + 1, ", "]);
    }
  }
  for (const value of Object.values(node))
    for (const child of [value].flat()) if (typeof child?.type === "string") editsOf(child, code, edits);
  return edits;
}

function isInOptionalChain(node: AnyNode): boolean {
  if (node.type === "CallExpression") return node.optional || isInOptionalChain(node.callee);
  return node.type === "MemberExpression" && (node.optional || isInOptionalChain(node.object));
}
