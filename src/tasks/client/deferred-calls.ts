import { attempt } from "../../base/attempt.ts";
import { BareRef } from "../../object/bare-ref.ts";
import { EncodedCopy } from "../../object/encoded.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { storeOfRef } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { DeferredPut } from "../../store/write/writer.ts";
import { discard, freeArguments } from "../protocol/arguments.ts";
import { failureOf, rejectResults, requestFailure } from "../protocol/failure.ts";
import type { ActorId } from "../protocol/messages.ts";
import type { CallWindow } from "./call-window.ts";

/**
 * The states of a deferred call, each with the states that may follow it.
 *
 * - `copied`: its arguments are in private memory. It waits for earlier calls, and for room in the window.
 * - `storing`: its arguments wait for space in the store. Only the first call of an outbox has this state.
 * - `stored`: it waits for table entries for its results.
 * - `sent`: the host has it.
 */
const TRANSITIONS = {
  copied: ["storing", "stored", "failed"],
  storing: ["stored", "failed"],
  stored: ["sent", "failed"],
  sent: [],
  failed: [],
} as const;

/** A state, with the form that the arguments have in it. */
export type Stage =
  | { readonly state: "copied"; readonly copy: EncodedCopy }
  | { readonly state: "storing"; readonly put: Promise<ObjectRef> }
  | { readonly state: "stored"; readonly args: ObjectRef }
  | { readonly state: "sent" }
  | { readonly state: "failed"; readonly error: unknown };

export function stageOf(put: DeferredPut): Stage {
  if (put instanceof EncodedCopy) return { state: "copied", copy: put };
  return put instanceof Promise ? { state: "storing", put } : { state: "stored", args: put };
}

/** A call of a task or of an actor's method. */
export interface CallRequest {
  readonly name: string;
  /** An actor call is a "call" if its caller gets a ref, and otherwise a "run". The results of a "run" are `BareRef`s. */
  readonly kind: "submit" | "submitAsync" | "run" | "map" | "call";
  /** A caller's calls with the same key are sent by priority, and then in order. */
  readonly key: string;
  readonly priority: number;
  /** Whether a task has a pending argument. It is the same for all calls with this key. */
  readonly isDependent?: boolean;
  /** Cancels the call while it is deferred. */
  readonly signal?: AbortSignal | undefined;
  /** Keeps the actor alive. */
  readonly actor?: ActorId;
  /** The sender creates `resultCount` of them. */
  readonly results: ObjectRef[];
  readonly resultCount: number;
  /** Passes the call to the host, which takes over `args` unless it throws. */
  send(args: ObjectRef): void;
}

/** A call that is buffered in this process until there is room in the actor's queue and in the store. */
export interface DeferredCall extends CallRequest {
  stage: Stage;
  /** The `CallOutbox` in whose queue it is. */
  outbox: {
    readonly window: CallWindow;
    deferredBytes: number;
    fail(call: DeferredCall, error: unknown): void;
    sendNow(exempt: DeferredCall): void;
  };
  /** The size of the arguments, or 0 if the call does not count toward the window. */
  readonly bytes: number;
  /** Set if the caller waits until the call is sent. Its results then take no table entries meanwhile. */
  readonly waiter: PromiseWithResolvers<void> | undefined;
  unsubscribe?: () => void;
}

export function hasEnded({ stage }: DeferredCall): boolean {
  return TRANSITIONS[stage.state].length === 0;
}

/** The deferred calls of one client that have not ended. */
export class DeferredCalls {
  readonly all = new Set<DeferredCall>();
  taskCount = 0;
  /** The calls whose caller got refs, by the slots of those. */
  readonly bySlot = new Map<number, DeferredCall>();

  constructor(readonly onTaskEnd: () => void) {}

  find(result: ObjectRef): DeferredCall | undefined {
    const call = this.bySlot.get(result.slot);
    return call?.results.some(ref => result.equals(ref)) ? call : undefined;
  }

  add(call: DeferredCall): void {
    this.all.add(call);
    if (!call.waiter) for (const { slot } of call.results) this.bySlot.set(slot, call);
    call.outbox.deferredBytes += call.bytes;
    if (call.actor === undefined) this.taskCount++;
  }

  remove(call: DeferredCall): void {
    this.all.delete(call);
    if (!call.waiter) for (const { slot } of call.results) this.bySlot.delete(slot);
    call.outbox.deferredBytes -= call.bytes;
    if (call.actor === undefined) this.taskCount--;
  }

  /** The only way to change a call's state. @throws Error if the table forbids the change, which is a bug */
  transition(call: DeferredCall, to: Stage): void {
    const { stage: from, name, actor, results, waiter } = call;
    if (!(TRANSITIONS[from.state] as readonly string[]).includes(to.state))
      throw new Error(`The call "${name}" cannot move from ${from.state} to ${to.state}. Please report this.`);
    call.stage = to;
    if (!hasEnded(call)) return;
    this.remove(call);
    call.unsubscribe?.();
    if (actor === undefined) this.onTaskEnd();
    if (to.state !== "failed") return void waiter?.resolve();
    const { store } = call.outbox.window;
    const failure = () => (actor ? failureOf : requestFailure)(to.error, { task: name, pid: process.pid });
    if (waiter !== undefined) waiter.reject(to.error);
    else rejectResults(storeOfRef(results[0]!) ?? store, results, failure());
    if (from.state === "copied") from.copy[Symbol.dispose]();
    if (from.state === "stored") dropStored(store, from.args);
    // A put may succeed before it notices that it was aborted.
    if (from.state === "storing") from.put.then(args => dropStored(store, args)).catch(ignore);
  }
}

/** Frees arguments that the host has not taken over, and their table entry. */
export function dropStored(store: Store, args: ObjectRef): void {
  using ref = args;
  attempt(() => (ref instanceof BareRef ? discard(ref) : freeArguments(store, ref)));
}
