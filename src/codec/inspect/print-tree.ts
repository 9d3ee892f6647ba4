import type { MessageTree, TreeNode } from "./tree.ts";

/** Formats a message tree, one line per node. */
export function* treeLines({ isGraph, root }: MessageTree): Generator<string> {
  if (isGraph) yield "a graph: objects in it are referred to more than once";
  yield* nodeLines(root, "$", 0);
}

function* nodeLines(node: TreeNode, name: string, level: number): Generator<string> {
  const indent = "  ".repeat(level);
  yield `${indent}${name} ${nodeText(node)}`;
  for (const inner of node.parts) yield* nodeLines(inner, inner.step === "" ? "·" : inner.step, level + 1);
  if (node.hidden > 0) yield `${indent}  … ${grouped(node.hidden)} more`;
}

export function nodeText({ type, preview, how, bytes, shared }: TreeNode): string {
  const label = preview === null ? type : `${type} ${preview}`;
  const encoding = how === "copied" || how === "again" ? "" : `, ${how}`;
  const outOfBand = Number.isNaN(shared) ? ", more out of band" : shared > 0 ? `, ${grouped(shared)} shared` : "";
  return `${label}${encoding}: ${grouped(bytes)} ${bytes === 1 ? "byte" : "bytes"}${outOfBand}`;
}

/** Formats a number with thousands separators. */
export function grouped(count: number): string {
  return count.toLocaleString("en-US");
}
