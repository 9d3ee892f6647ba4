import { race } from "../../base/async/race.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { gateOf } from "../../store/access.ts";
import { refKey } from "../../store/remote/remote-refs.ts";
import type { Store } from "../../store/store.ts";
import { Failure, rejectResults } from "../../tasks/protocol/failure.ts";
import type { ActorAddress } from "../../tasks/protocol/messages.ts";
import { type MethodCall, resultsOf } from "../../tasks/protocol/task-call.ts";
import type { TaskDeps } from "./deps.ts";
import { collectResults } from "./results.ts";
import { type CallsOf, checkStates, type DoneCall, type SentActorCall, TaskPath } from "./task-messages.ts";

interface Call extends Pick<MethodCall, "method" | "args" | "result" | "first" | "origin" | "owner" | "client"> {
  readonly number: number;
  readonly node: string;
  readonly actor: number;
  readonly end: PromiseWithResolvers<void>;
  isSent: boolean;
  /** Number of times the call was cancelled. */
  cancels: number;
  /** A cancellation still has to be sent: either the call itself was not sent yet, or the last attempt failed. */
  isCancelDue: boolean;
}

const isWanted = ({ cancels, origin }: Call): boolean => cancels === 0 && !origin?.isInterrupted();

/** Calls the actors of other nodes. The calls go directly to the creating node, wherever that has placed the actor. */
export class ActorCalls {
  readonly #deps: TaskDeps;
  /** A random id that changes when the server restarts. */
  readonly #epoch = crypto.randomUUID();
  readonly #calls = new Map<number, Call>();
  readonly #byResult = new Map<string, Call>();
  /** The calls that are not sent yet, by node. */
  readonly #unsent = new Map<string, SentActorCall[]>();
  #lastNumber = 0;

  constructor(deps: TaskDeps) {
    this.#deps = deps;
  }

  call(address: ActorAddress, { method, args, result, first, caller, owner, client, needs, origin }: MethodCall): void {
    const [number, node, end] = [++this.#lastNumber, address.node!, Promise.withResolvers<void>()];
    // Format the refs before changing any state: this can time out on the store's lock, and the host then retries.
    const refs = {
      args: String(args),
      result: String(result),
      first: first && String(first),
      needs: needs?.map(String),
    };
    const sent = { number, actor: address.number, method, caller: String(caller), ...refs };
    const call = {
      number,
      node,
      actor: address.number,
      method,
      args,
      result,
      first,
      origin,
      owner,
      client,
      end,
      isSent: false,
      cancels: 0,
      isCancelDue: false,
    };
    this.#calls.set(number, call);
    this.#byResult.set(refKey(result), call);
    if (!this.#unsent.has(node)) queueMicrotask(() => void this.#send(node));
    this.#unsent.getOrInsert(node, []).push(sent);
  }

  get all(): Iterable<Call> {
    return this.#calls.values();
  }

  /** Cancels the call that produces `result`, if there is one. */
  cancel(result: ObjectRef): void {
    const call = this.#byResult.get(refKey(result));
    if (call === undefined) return;
    call.cancels++;
    call.isCancelDue = true;
    this.#sendCancel(call);
  }

  /** The number of a client's unfinished calls that are still wanted, except generators. */
  countOf(owner: number | undefined): number {
    return this.#calls
      .values()
      .reduce((count, call) => count + Number(call.owner === owner && isWanted(call) && !call.first), 0);
  }

  countTo(actor: ActorAddress): number {
    return this.#wantedOf(actor).length;
  }

  /** Resolves when the calls of an actor that are still wanted have ended, or after `timeoutMs`. */
  async finishAll(actor: ActorAddress, timeoutMs: number): Promise<void> {
    await race(Promise.all(this.#wantedOf(actor).map(({ end }) => end.promise)), { timeoutMs });
  }

  #wantedOf({ number, node }: ActorAddress): Call[] {
    return [...this.#calls.values().filter(call => call.node === node && call.actor === number && isWanted(call))];
  }

  /** Resolves when the call that produces `result` finishes. Undefined if there is no such call. */
  ended(result: ObjectRef): Promise<void> | undefined {
    return this.#calls.size === 0 ? undefined : this.#byResult.get(refKey(result))?.end.promise;
  }

  /** Handles a peer's report of finished calls. */
  finish(store: Store, node: string, { epoch, parts }: CallsOf<DoneCall>): void {
    if (epoch === this.#epoch) for (const done of parts) this.#finish(store, node, done);
  }

  /** Detects calls whose node has left or restarted, or whose completion message was lost. */
  async update(): Promise<void> {
    const numbers = new Map<string, number[]>();
    for (const call of this.#calls.values()) {
      const { number, node, isSent } = call;
      if (!isSent) continue;
      const state = this.#deps.peers.stateOf(node);
      if (state === "gone" || state === "restarting") this.#lose(number, "has left");
      else numbers.getOrInsert(node, []).push(number);
      this.#sendCancel(call);
    }
    const poll = async ([node, parts]: [string, number[]]) => {
      const unread = gateOf(this.#deps.store).tryNow(store => parts.filter(call => this.#isUnread(store, call)));
      const request = { epoch: this.#epoch, parts, unread };
      const states = checkStates(await this.#deps.peers.send(node, TaskPath.STATES, request));
      for (const [i, state] of states.entries()) {
        if (state === "unknown") this.#lose(parts[i]!, "was restarted or cut off");
        else if (state !== "running") gateOf(this.#deps.store).tryNow(store => this.#finish(store, node, state));
      }
    };
    // If a peer does not reply, or the lock is stuck, the next poll finds the same states.
    await Promise.allSettled([...numbers].map(poll));
  }

  #isUnread(store: Store, number: number): boolean {
    const call = this.#calls.get(number);
    return call?.origin?.isInterrupted() === true && !this.#deps.host.actorRegistry.hasReader(store, call);
  }

  // Sends one message at a time, to keep the calls in order.
  async #send(node: string): Promise<void> {
    const unsent = this.#unsent.get(node)!;
    while (unsent.length > 0) {
      const batch = unsent.splice(0);
      try {
        await this.#deps.peers.send(node, TaskPath.CALL_ACTOR, { epoch: this.#epoch, parts: batch });
        for (const call of batch.flatMap(({ number }) => this.#calls.get(number) ?? [])) {
          call.isSent = true;
          this.#locateStream(call);
          this.#sendCancel(call);
        }
      } catch (error) {
        for (const { number } of batch) this.#lose(number, `does not answer: ${error}`);
      }
    }
    this.#unsent.delete(node);
  }

  // From now on, a generator's reader asks the actor's node for the first cell.
  #locateStream({ first, node }: Call): void {
    if (first !== undefined)
      gateOf(this.#deps.store).run(store => collectResults(store, this.#deps.receiver, [first], node, []));
  }

  #sendCancel(call: Call): void {
    if (!call.isSent || !call.isCancelDue) return;
    call.isCancelDue = false;
    const message = { epoch: this.#epoch, parts: Array(call.cancels).fill(call.number) };
    this.#deps.peers.send(call.node, TaskPath.CANCEL, message).catch(() => (call.isCancelDue = true));
  }

  #finish(store: Store, node: string, { number, slots, hasFailed }: DoneCall): void {
    const call = this.#calls.get(number);
    if (call?.node !== node) return;
    if (!call.isSent) this.#locateStream(call);
    collectResults(store, this.#deps.receiver, [call.result], node, slots);
    this.#end(call, hasFailed);
  }

  #lose(number: number, what: string): void {
    const call = this.#calls.get(number);
    if (call === undefined) return;
    const message = `the actor of call "${call.method}" is gone: node ${this.#deps.peers.nameOf(call.node)} ${what}`;
    rejectResults(
      this.#deps.store,
      resultsOf(call),
      new Failure({ kind: "actor", message, task: call.method, pid: 0, isFinal: true }),
    );
    this.#end(call, true);
  }

  #end({ number, args, result, client, end }: Call, hasFailed: boolean): void {
    this.#deps.host.countCall(client, hasFailed);
    this.#calls.delete(number);
    this.#byResult.delete(refKey(result));
    for (const ref of [args, result]) this.#deps.host.release(ref);
    end.resolve();
  }
}
