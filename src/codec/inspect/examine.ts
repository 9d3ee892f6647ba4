import { IDENTITY } from "../../base/identity.ts";
import { isObject } from "../classes/intrinsics.ts";
import type { Encoder } from "../encoder.ts";
import { Bindings, captured } from "../functions/environment.ts";
import { lossOf } from "../graph/losses.ts";
import { type Contents, contentsOf, isReference, unsupportedReason } from "../graph/unsupported-value.ts";
import { EncodeError } from "../wire/errors.ts";
import { formatPath, memberStep } from "../wire/path.ts";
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

interface Level {
  readonly examined: Examined;
  readonly contents: readonly Contents[];
  readonly step: string;
  contentsIndex: number;
  next: number;
}

const MAX_SHOWN_PASSING = 10;
/** Maximum failures reported. A million unsupported elements in a list are usually one mistake. */
const MAX_FAILURES = 1000;

/** Stands in for the value of a getter that threw. */
class Thrown {
  readonly #error: unknown;

  constructor(error: unknown) {
    this.#error = error;
  }

  get error(): unknown {
    return this.#error;
  }

  /** Tests for a Thrown without `instanceof`, which throws on a revoked Proxy. */
  static is(value: unknown): value is Thrown {
    return isObject(value) && #error in value;
  }
}

/** Checks a whole value, continuing after failures. Visits each object once. */
export function examine(
  root: unknown,
  name: string,
  encoder: Encoder,
): { tree: Examined; failures: FailTuple[]; losses: FailTuple[] } {
  const examiner = new Examiner(encoder);
  const tree = examiner.enter(root, name, "");
  while (examiner.advance());
  return { tree, failures: examiner.failures, losses: examiner.losses };
}

class Examiner {
  readonly failures: FailTuple[] = [];
  readonly losses: FailTuple[] = [];
  private readonly seen = new Set<unknown>();
  private readonly stack: Level[] = [];

  constructor(private readonly encoder: Encoder) {}

  /** Visits the next child. Returns false when the traversal is complete. */
  advance(): boolean {
    const top = this.stack.at(-1);
    if (top === undefined) return false;
    const contents = top.contents[top.contentsIndex];
    if (contents === undefined || this.failures.length >= MAX_FAILURES) {
      this.leave(this.stack.pop() as Level);
    } else if (!(top.next < contents.children.length)) {
      top.contentsIndex++;
      top.next = 0;
    } else {
      const index = top.next++;
      const child = contents.children[index];
      const step = contents.step(index, contents.children[index - 1]);
      if (typeof child === "symbol" || (isObject(child) && !this.seen.has(child)))
        this.enter(child, nameOf(step), step);
    }
    return true;
  }

  enter(value: unknown, name: string, step: string): Examined {
    if (isObject(value)) this.seen.add(value);
    const { reason, contents } = this.check(value);
    const shown = Thrown.is(value) ? undefined : value;
    const failure = reason === null ? null : this.record(this.failures, shown, name, step, reason);
    const { encoder, losses } = this;
    const mayLose = reason === null && typeof value === "object" && value !== null && !isReference(value);
    const loss = mayLose && losses.length < MAX_FAILURES ? lossOf(value, encoder) : null;
    if (loss !== null) this.record(losses, value, name, step, loss);
    const examined: Examined = { name, value: shown, failure, failing: [], passing: [], passingCount: 0 };
    this.stack.push({ examined, contents, step, contentsIndex: 0, next: 0 });
    return examined;
  }

  private check(value: unknown): { reason: string | null; contents: Contents[] } {
    const { encoder } = this;
    if (Thrown.is(value)) return { reason: readingThrows(value.error), contents: [] };
    let reason: string | null = null;
    let threw = false;
    try {
      reason = unsupportedReason(value, encoder);
      if (reason === null) {
        return { reason, contents: isObject(value) && !isReference(value) ? contentsOf(value, encoder) : [] };
      }
    } catch (error) {
      reason = readingThrows(error);
      threw = true;
    }
    const contents = isObject(value) ? childrenOfRejected(value, encoder, threw) : [];
    // If a getter threw, report the failure for that property only, not for the object too.
    const blamed = contents.some(({ children }) => children.some(child => Thrown.is(child)));
    return { reason: blamed ? null : reason, contents };
  }

  private record(list: FailTuple[], value: unknown, name: string, step: string, reason: string): FailTuple {
    const parent = this.stack.findLast(level => !(level.examined.value instanceof Bindings))?.examined.value;
    const path = formatPath([...this.stack.map(level => level.step), step]);
    const failure = new FailTuple(name, path, value, parent, reason);
    list.push(failure);
    return failure;
  }

  private leave({ examined }: Level): void {
    const parent = this.stack.at(-1)?.examined;
    if (parent === undefined) return;
    if (examined.failure !== null || examined.failing.length > 0) {
      parent.failing.push(examined);
    } else {
      parent.passingCount++;
      if (parent.passing.length < MAX_SHOWN_PASSING) parent.passing.push({ ...examined, passing: [], passingCount: 0 });
    }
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
  return `reading it throws ${error}; encode a snapshot of it`;
}

function callGetter(object: object, get: () => unknown): unknown {
  try {
    return get.call(object);
  } catch (error) {
    return new Thrown(error);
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
