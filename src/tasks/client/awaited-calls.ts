/**
 * Finds out whether an actor's method depends on the calls that it makes, so that its host can tell a deadlock from a call
 * that merely runs later. Whatever cannot be proved is "maybe", for which the host only warns.
 */

import { isAsyncFunction } from "node:util/types";
import type { ObjectRef } from "../../object/ref.ts";
import { frameNames, methodFrameName } from "../../runtime/context/frame-names.ts";
import { coalesced } from "../../runtime/time/clock.ts";
import { type AwaitReport, type Dependence, wordsOf } from "../protocol/messages.ts";
import { AWAIT_REPORT_DELAY_MS } from "../timeouts.ts";
import { currentContext } from "./context.ts";
import { awaitReturned } from "./returned.ts";

/** Each examination may format a stack trace. */
const MAX_EXAMINED_AT_ONCE = 100;

/** A call that an actor is running. */
export interface RunningMethod {
  readonly object: object;
  readonly method: (...args: never[]) => unknown;
  /** The function that has called the method. */
  readonly invoker: { readonly name: string };
}

/** An unsettled promise for a call that an actor has made during its own call `job`. */
interface Outgoing {
  readonly job: number;
  readonly running: RunningMethod;
  readonly results: readonly ObjectRef[];
  /** Where it was made, if the method's source returns it. */
  readonly origin: Error | undefined;
  use: "none" | "await" | "then";
  /** The `use` that the host knows of. */
  reported?: Outgoing["use"];
  wake(): void;
}

const OUTGOING = Symbol("outgoing");
type Watched = Promise<unknown> & { [OUTGOING]: Outgoing };

/** `await` reads `constructor`, and every other use calls `then`, including `Promise.race` and a `return` in an async function. */
const WATCHED = {
  __proto__: Promise.prototype,
  get constructor() {
    const call = (this as unknown as Partial<Watched>)[OUTGOING];
    if (call?.use === "none") call.use = "await";
    return Promise;
  },
  // biome-ignore lint/suspicious/noThenProperty: this is the prototype of promises.
  then(this: Watched, ...handlers: []) {
    this[OUTGOING].use = "then";
    return Promise.prototype.then.apply(this, handlers);
  },
};

/** The watchers of the actors in this thread, by their numbers. */
const watchers = new Map<number | undefined, AwaitedCalls>();

/** Returns the watcher of the actor whose code is running, if any. */
export function currentWatcher(): AwaitedCalls | undefined {
  return watchers.size === 0 ? undefined : watchers.get(currentContext()?.actor);
}

/** The calls that one actor has made. */
export class AwaitedCalls implements Disposable {
  /** By call number. */
  readonly running = new Map<number | undefined, RunningMethod>();
  readonly #outgoing = new Set<Outgoing>();
  readonly #actor: number;
  readonly #report: (report: AwaitReport) => void;

  constructor(actor: number, report: (report: AwaitReport) => void) {
    this.#actor = actor;
    this.#report = report;
    watchers.set(actor, this);
  }

  /** Returns a promise that stands for `value`. The function that the method has called must call this directly. */
  watch(value: Promise<unknown>, name: string, results: readonly ObjectRef[]): Promise<unknown> {
    const job = currentContext()!.call!;
    const running = this.running.get(job);
    if (running === undefined) return value;
    const origin = returnsCallOf(running.method, name) ? new Error() : undefined;
    const call: Outgoing = { job, running, results, origin, use: "none", wake() {} };
    const onSettled = () => this.#outgoing.delete(call) && call.wake();
    value.then(onSettled, onSettled);
    this.#outgoing.add(call);
    this.#examineLater();
    return Object.setPrototypeOf(Object.assign(this.#relay(call, value), { [OUTGOING]: call }), WATCHED);
  }

  // A stack trace from here lists the functions that await the call.
  async #relay(call: Outgoing, value: Promise<unknown>): Promise<unknown> {
    for (;;) {
      await new Promise<void>(resolve => (call.wake = resolve));
      if (!this.#outgoing.has(call)) return await value;
      call.reported = call.use;
      this.#report({ job: call.job, result: wordsOf(call.results[0]!), dependence: dependenceOf(call, new Error()) });
    }
  }

  readonly #examineLater = coalesced(() => {
    const changed = this.#outgoing.values().filter(({ use, reported, results }) => use !== reported && results[0]);
    for (const call of changed.take(MAX_EXAMINED_AT_ONCE)) call.wake();
    if (this.#outgoing.size > 0) this.#examineLater();
  }, AWAIT_REPORT_DELAY_MS);

  [Symbol.dispose](): void {
    if (watchers.get(this.#actor) === this) watchers.delete(this.#actor);
  }
}

// Only the method itself counts, because stack traces don't show whether its helpers are raced against a timer.
function dependenceOf({ use, origin, running: { object, method, invoker } }: Outgoing, here: Error): Dependence {
  if (use === "none") return "no";
  const [own, root] = [methodFrameName(object, method), `async ${awaitReturned.name}`];
  if (use === "then") {
    const [maker, outer] = origin === undefined ? [] : frameNames(origin).slice(2);
    return maker === own && (outer === root || outer === invoker.name) ? "yes" : "maybe";
  }
  const [awaiter, outer] = frameNames(here).slice(1);
  return awaiter === root || (isAsyncFunction(method) && awaiter === `async ${own}` && outer === root)
    ? "yes"
    : "maybe";
}

const returnedNames = new WeakMap<object, Map<string, boolean>>();

/** Whether each call of `.name(` in a function's source is what a `return` statement begins with. */
function returnsCallOf(method: RunningMethod["method"], name: string): boolean {
  const isReturned = (before: string) => /\breturn\s+[\w$#.?]+$/.test(before);
  const check = () => {
    const parts = Function.prototype.toString.call(method).split(`.${name}(`).slice(0, -1);
    return parts.length > 0 && parts.every(isReturned);
  };
  return returnedNames.getOrInsertComputed(method, () => new Map()).getOrInsertComputed(name, check);
}
