import { IDENTITY } from "../../base/identity.ts";
import { isObject } from "../classes/intrinsics.ts";
import type { Encoder } from "../encoder.ts";
import { Bindings, captured } from "../functions/environment.ts";
import { unsupportedReason } from "../graph/unsupported-value.ts";
import { type Contents, contentsOf, stepOf, Walk } from "../graph/walk.ts";
import { EncodeError } from "../wire/errors.ts";
import { memberStep } from "../wire/path.ts";
import { FailTuple } from "./failure.ts";

/** The result of checking a value and its children. */
export interface Examined {
  readonly name: string;
  readonly value: unknown;
  readonly failure: FailTuple | null;
  /** Children that fail or contain a failure. */
  readonly failing: Examined[];
  /** The first few encodable children. */
  readonly passing: Examined[];
  /** Total number of encodable children. */
  passingCount: number;
}

const MAX_SHOWN_PASSING = 10;
/** Maximum failures reported. A million unsupported elements in a list are usually one mistake. */
const MAX_FAILURES = 1000;

/** The errors of getters, each by the empty object that stands in for the getter's value. */
const thrown = new WeakMap<object, unknown>();
const isThrown = (value: unknown): value is object => thrown.has(value as object);

/** Checks a whole value, continuing after failures. Visits each object once. */
export function examine(root: unknown, rootName: string, encoder: Encoder): { tree: Examined; failures: FailTuple[] } {
  const failures: FailTuple[] = [];
  const seen = new Set<unknown>();
  const walk = new Walk(root);
  // The results for the walk's parents and its latest value, whose children may not all be checked yet.
  const open: Examined[] = [];
  const closeFrom = (depth: number) => {
    while (open.length > depth) addChild(open.at(-2)!, open.pop()!);
  };
  do {
    const { value, parents } = walk;
    if (seen.has(value)) continue;
    if (isObject(value)) seen.add(value);
    closeFrom(parents.length);
    const name = parents.length === 0 ? rootName : nameOf(stepOf(parents.at(-1)!));
    const shown = isThrown(value) ? undefined : value;
    const { reason, contents } = check(value, encoder);
    const failure = reason === null ? null : failureAt(walk, name, shown, reason);
    if (failure !== null) failures.push(failure);
    open.push({ name, value: shown, failure, failing: [], passing: [], passingCount: 0 });
    walk.enter(contents);
  } while (failures.length < MAX_FAILURES && walk.next());
  closeFrom(1);
  return { tree: open[0]!, failures };
}

function check(value: unknown, encoder: Encoder): { reason: string | null; contents: Contents[] } {
  if (isThrown(value)) return { reason: readingThrows(thrown.get(value)), contents: [] };
  let reason: string | null = null;
  let threw = false;
  try {
    reason = unsupportedReason(value, encoder);
    if (reason === null) return { reason, contents: contentsOf(value, encoder) };
  } catch (error) {
    reason = readingThrows(error);
    threw = true;
  }
  const contents = isObject(value) ? childrenOfRejected(value, encoder, threw) : [];
  // If a getter threw, report the failure for that property only, not for the object too.
  const blamed = contents.some(({ children }) => children.some(isThrown));
  return { reason: blamed ? null : reason, contents };
}

function failureAt(walk: Walk, name: string, value: unknown, reason: string): FailTuple {
  const parent = walk.parents.findLast(({ object }) => !(object instanceof Bindings));
  return new FailTuple(name, walk.path(), value, parent?.object, reason);
}

function addChild(parent: Examined, child: Examined): void {
  if (child.failure !== null || child.failing.length > 0) {
    parent.failing.push(child);
  } else {
    parent.passingCount++;
    if (parent.passing.length < MAX_SHOWN_PASSING) parent.passing.push({ ...child, passing: [], passingCount: 0 });
  }
}

/** Returns the children of a rejected value: its properties and, for a function, its captured variables. */
function childrenOfRejected(value: object, encoder: Encoder, callGetters: boolean): Contents[] {
  const children: unknown[] = [];
  try {
    for (const [key, { value: member, get, enumerable }] of Object.entries(Object.getOwnPropertyDescriptors(value))) {
      if (key === "prototype" || key === IDENTITY) continue;
      children.push(key, callGetters && get && enumerable ? callGetter(value, get) : member);
    }
    const own: Contents = { step: memberStep, needed: 0, children };
    const bindings = encoder.code && typeof value === "function" ? captured(value)?.bindings : undefined;
    return bindings === undefined ? [own] : [...contentsOf(bindings, encoder), own];
  } catch {
    return [];
  }
}

function readingThrows(error: unknown): string {
  return `reading it throws ${error}; encode a copy of it`;
}

function callGetter(object: object, get: () => unknown): unknown {
  try {
    return get.call(object);
  } catch (error) {
    const standIn = {};
    thrown.set(standIn, error);
    return standIn;
  }
}

/** Encodes the value to catch failures that the traversal misses: an unsupported cycle, or an unstable getter. */
export function lastFailure(root: unknown, name: string, encoder: Encoder): FailTuple | null {
  try {
    encoder.encode(root);
    return null;
  } catch (error) {
    const path = error instanceof EncodeError ? error.path : "$";
    return new FailTuple(name, path, root, undefined, error instanceof Error ? error.message : String(error));
  }
}

/** Converts a path segment to a display name: `.lock` and `.(captured lock)` both become `lock`. */
function nameOf(step: string): string {
  const bare = /^\.\((?:captured )?(.*)\)$/.exec(step)?.[1];
  return bare ?? (step === "" ? "(part)" : step.replace(/^\./, ""));
}
