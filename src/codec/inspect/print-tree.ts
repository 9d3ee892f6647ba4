import type { MessageTree, TreeNode } from "./tree.ts";

/** Formats a message tree, one line per part. */
export function* treeLines({ isGraph, root }: MessageTree): Generator<string> {
  if (isGraph) yield "a graph: objects in it are referred to more than once";
  yield* partLines(root, "$", 0);
}

function* partLines(part: TreeNode, name: string, level: number): Generator<string> {
  const indent = "  ".repeat(level);
  yield `${indent}${name} ${partText(part)}`;
  for (const inner of part.parts) yield* partLines(inner, inner.step === "" ? "·" : inner.step, level + 1);
  if (part.hidden > 0) yield `${indent}  … ${grouped(part.hidden)} more`;
}

/** Describes a part: its type, its encoding and its size. */
export function partText({ type, preview, how, bytes, shared }: TreeNode): string {
  const label = preview === null ? type : `${type} ${preview}`;
  const encoding = how === "copied" || how === "again" ? "" : `, ${how}`;
  const outOfBand = Number.isNaN(shared) ? ", more out of band" : shared > 0 ? `, ${grouped(shared)} shared` : "";
  return `${label}${encoding}: ${grouped(bytes)} ${bytes === 1 ? "byte" : "bytes"}${outOfBand}`;
}

/** Formats a number with thousands separators. */
export function grouped(count: number): string {
  return count.toLocaleString("en-US");
}
