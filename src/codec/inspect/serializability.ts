import { checkLimit, checkOptions, checkString, wrongType } from "../../base/arguments.ts";
import { OptionNames } from "../../base/option-names.ts";
import { Encoder } from "../encoder.ts";
import type { Examined, examine } from "./examine.ts";
import { type FailTuple, show } from "./failure.ts";

/** The options of `inspectSerializability`. */
export interface InspectOptions {
  /** The name of the value in the output. Default: `value`. */
  name?: string;
  /** Maximum depth of the printed tree. It does not limit the search. Default: 3. */
  depth?: number;
  /**
   * Checks functions and unregistered classes as source text, like `encode`'s `code` option. Default: true, because
   * captured variables are a common cause of failures.
   */
  code?: boolean;
  /** Accepts store refs, as `Store.put` does. Default: true. */
  references?: boolean;
  /** Where to print the report, or null for no output. Default: `console`. */
  stream?: { write(text: string): unknown } | null;
}

const OPTION_NAMES = new OptionNames<InspectOptions>("inspectSerializability", {
  name: 1,
  depth: 1,
  code: "boolean",
  references: "boolean",
  stream: 1,
});

/** The result of `inspectSerializability`. */
export interface Serializability {
  /** Whether it can be encoded with these options. With those of a default store, `needsCode` must be empty too. */
  readonly ok: boolean;
  /** The parts that cannot be encoded, in the order of encoding; at most 1,000. */
  readonly failures: readonly FailTuple[];
  /** The parts that can be encoded only with `code: true`, or after `register`. */
  readonly needsCode: readonly FailTuple[];
}

const LINE = "=".repeat(66);
const INDENT = "    ";
const SHOWN_FAILURES = 20;

/**
 * Finds all parts of a value that cannot be encoded, and the reasons; `encode` stops at the first. It checks
 * containers, members of instances, captured variables and static members of classes. It prints a tree like
 * `ray.util.inspect_serializability`.
 *
 * @example `inspectSerializability({ later: Promise.resolve(1) }); // prints the reason`
 */
export function inspectSerializability(value: unknown, options: InspectOptions = {}): Serializability {
  checkOptions(options, "{ depth: 1 }", OPTION_NAMES, true);
  const { name = "value", depth = 3, code = true, references = true, stream } = options ?? {};
  checkString(name, "name");
  checkLimit(depth, "depth");
  const { tree, failures } = check(value, name, code, references);
  const failed = new Set(failures.map(({ path }) => path));
  const needsCode = code ? check(value, name, false, references).failures.filter(({ path }) => !failed.has(path)) : [];
  if (stream !== null) {
    const unstated = options?.code === undefined ? needsCode : [];
    const lines = [
      ...report(tree, failures, depth, unstated.length > 0),
      ...section(
        "These parts need { code: true } or register(). By default, put() and encode() refuse them:",
        unstated,
      ),
    ];
    const text = `${lines.join("\n")}\n`;
    if (stream === undefined) console.log(text.trimEnd());
    else if (typeof stream.write === "function") stream.write(text);
    else throw wrongType("stream", stream, "an object with a write method, or null");
  }
  return { ok: failures.length === 0, failures, needsCode };
}

function check(value: unknown, name: string, code: boolean, acceptReferences: boolean): ReturnType<typeof examine> {
  const encoder = new Encoder({ code, acceptReferences, automaticNames: true });
  encoder.isTrial = true;
  encoder.automatic.force();
  encoder.repairs = encoder.findRepairs(value);
  // Loaded on first use, because every program imports this file.
  const examiner = require("./examine.ts") as typeof import("./examine.ts");
  const result = examiner.examine(value, name, encoder);
  const failure = result.failures.length === 0 ? examiner.lastFailure(value, name, encoder) : null;
  if (failure !== null) result.failures.push(failure);
  return result;
}

function section(title: string, parts: readonly FailTuple[]): string[] {
  if (parts.length === 0) return [];
  const lines = parts.slice(0, SHOWN_FAILURES).map(({ path, reason }) => `${INDENT}${path}: ${reason}`);
  if (parts.length > SHOWN_FAILURES) lines.push(`${INDENT}... and ${parts.length - SHOWN_FAILURES} more`);
  return [title, "", ...lines, LINE];
}

function report(tree: Examined, failures: readonly FailTuple[], depth: number, needsCode: boolean): string[] {
  const lines = [LINE, `Checking serializability of ${tree.name}: ${show(tree.value)}`, LINE];
  if (failures.length === 0)
    return [...lines, `It can be serialized${needsCode ? ", but not with the default options" : ""}.`, LINE];
  lines.push(verdict(tree, failures));
  printChildren(tree, 1, depth, lines);
  lines.push(LINE, failures.length === 1 ? "Variable:" : "Variables:", "");
  for (const failure of failures.slice(0, SHOWN_FAILURES)) lines.push(`${INDENT}${failure}`);
  if (failures.length > SHOWN_FAILURES) lines.push(`${INDENT}... and ${failures.length - SHOWN_FAILURES} more`);
  lines.push(
    "",
    "can't be serialized. Leave them out, create them where they are used, or follow the advice above.",
    LINE,
  );
  return lines;
}

function verdict({ failure }: Examined, failures: readonly FailTuple[]): string {
  return `!!! FAIL serialization: ${failure?.reason ?? (failures.length === 1 ? failures[0]!.reason : `${failures.length} of its parts can't be encoded`)}`;
}

function printChildren(parent: Examined, level: number, depth: number, lines: string[]): void {
  const indent = INDENT.repeat(level);
  if (parent.failing.length === 0 && parent.passingCount === 0) return;
  if (level > depth) {
    if (parent.failing.length > 0) lines.push(`${indent}... (depth ${depth}; see below, or pass { depth })`);
    return;
  }
  if (typeof parent.value === "function") {
    const count = parent.failing.length + parent.passingCount;
    lines.push(
      `${indent}Detected ${count} ${count === 1 ? "variable or member" : "variables and members"}. Checking serializability...`,
    );
  }
  for (const child of parent.passing)
    if (child.name !== "(part)") lines.push(`${indent}Serializing '${child.name}' ${show(child.value)}...`);
  const more = parent.passingCount - parent.passing.length;
  if (more > 0) lines.push(`${indent}... and ${more} more that can be serialized`);
  for (const child of parent.failing.slice(0, SHOWN_FAILURES)) {
    const isUnnamed = child.name === "(part)";
    if (!isUnnamed) lines.push(`${indent}Serializing '${child.name}' ${show(child.value)}...`);
    if (child.failure !== null) lines.push(`${indent}!!! FAIL serialization: ${child.failure.reason}`);
    printChildren(child, isUnnamed ? level : level + 1, depth, lines);
  }
  const left = parent.failing.length - SHOWN_FAILURES;
  if (left > 0) lines.push(`${indent}... and ${left} more that can't be serialized`);
}
