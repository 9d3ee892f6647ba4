/** Carries context, such as a trace, from the code that makes a call to the function that the call runs. */

import { showValue } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { keptAcrossReloads } from "../../runtime/modules/hot-reload.ts";
import type { PackedList } from "../protocol/map-items.ts";
import { type TaskContext, taskContext } from "./context.ts";

/** Carries one kind of context into tasks and actor calls. See `propagateContext`. */
export interface ContextPropagator<T = unknown> {
  /** Returns the caller's context as a value that can be stored, or undefined if there is none. */
  capture(): T | undefined;
  /**
   * Calls `run` once within the captured context, in the process of the task. The promise of `run` settles when the
   * attempt has finished, and rejects with what its function or generator threw, or with why its result could not be
   * stored. Nothing that happens after `run` changes the result.
   */
  restore(captured: T, run: () => Promise<void>, task: TaskContext): unknown;
}

/** The captured values, by the name of their propagator. */
export type Captured = readonly (readonly [name: string, value: unknown])[];

/**
 * A stored argument list. As a property of the list, the context reaches retries and other nodes without the hosts
 * knowing of it.
 */
export type ArgumentList = readonly unknown[] &
  PackedList & {
    readonly context?: Captured;
    /** The `args` of a `map`, which follow each item. */
    readonly shared?: ObjectRef<unknown[]>;
    /** Set for a call with `returns: 1`, which the number of its results doesn't tell from a plain one. */
    readonly returns?: 1;
    /** How long an actor's call may run, without its time in a queue or its pauses for a reader. */
    readonly timeoutMs?: number;
  };

const propagators = keptAcrossReloads("propagators", () => new Map<string, ContextPropagator>());

/**
 * Carries context from `submit`, `run`, `map` and actor calls into the functions that they run, until the result is
 * disposed. Workers need the propagator too, so call this in a module that your tasks' modules import, or in a preload.
 * Without it, a call that has this context fails.
 *
 * @param name identifies the propagator across processes; a later one with the same name replaces it
 * @throws InvalidArgumentError if an argument is invalid.
 * @example
 * ```ts
 * import { AsyncLocalStorage } from "node:async_hooks";
 *
 * const user = new AsyncLocalStorage<string>();
 * using _user = propagateContext("user", { capture: () => user.getStore(), restore: (id, run) => user.run(id, run) });
 * ```
 */
export function propagateContext<T>(name: string, propagator: ContextPropagator<T>): Disposable {
  const usage = 'write propagateContext("name", { capture, restore })';
  if (typeof name !== "string") throw new InvalidArgumentError(`the name is ${showValue(name)}`, {}, usage);
  if (typeof propagator?.capture !== "function" || typeof propagator.restore !== "function")
    throw new InvalidArgumentError(`the propagator "${name}" needs two functions`, {}, usage);
  propagators.set(name, propagator);
  return {
    [Symbol.dispose]() {
      if (propagators.get(name) === propagator) propagators.delete(name);
    },
  };
}

/** Returns the current context, or undefined if there is none to carry. */
export function captureContext(): Captured | undefined {
  if (propagators.size === 0) return undefined;
  const captured = Array.from(propagators, ([name, propagator]) => [name, propagator.capture()] as const).filter(
    ([, value]) => value !== undefined,
  );
  return captured.length === 0 ? undefined : captured;
}

export function withContext(
  args: readonly unknown[],
  context: Captured | undefined,
  extras?: object,
  packing?: PackedList,
): ArgumentList {
  if ((context ?? extras ?? packing) === undefined) return args;
  return Object.assign([...args], context && { context }, extras, packing);
}

/**
 * Calls a task's function through the propagators. Resolves as soon as `call` does, whereas the propagators also wait
 * for its `outcome`, which includes the body of a generator. If that is not "done", they get the first of `errors`.
 */
export function restoreContext<T extends { readonly outcome: unknown }>(
  context: Captured,
  call: () => T | Promise<T>,
  errors: readonly unknown[],
): Promise<T> {
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  let pending: typeof call | undefined = call;
  const task = taskContext()!;
  const finished = promise.then(async ({ outcome }) => {
    // A cancelled generator is ended without an error.
    if ((await outcome) !== "done") throw errors.length > 0 ? errors[0] : task.signal.reason;
  });
  // The caller handles the error, so the propagators don't have to.
  finished.catch(() => undefined);
  const enter = (index: number): Promise<void> => {
    if (index < context.length) {
      const [name, value] = context[index]!;
      let hasRun = false;
      const run = () => {
        hasRun = true;
        return enter(index + 1);
      };
      Promise.try(restoreOne, name, value, run).then(
        () =>
          hasRun || reject(new InvalidArgumentError(`the propagator "${name}" did not call run`, {}, "call it once")),
        error => hasRun || reject(error),
      );
    } else if (pending !== undefined) {
      resolve(Promise.try(pending));
      // The function retains its arguments, whose space the result may need.
      pending = undefined;
    }
    return finished;
  };
  void enter(0);
  return promise;
}

function restoreOne(name: string, value: unknown, run: () => Promise<void>): unknown {
  const propagator = propagators.get(name);
  if (propagator !== undefined) return propagator.restore(value, run, taskContext()!);
  const what = `the call has the context "${name}", but process ${process.pid} has no propagator to restore it`;
  throw new InvalidArgumentError(what, {}, "Call propagateContext in a module that the task's module imports.");
}
