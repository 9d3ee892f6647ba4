import { WaitGroup } from "../../base/async/wait-group.ts";
import { attempt } from "../../base/attempt.ts";
import { ObjectRef } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { inNextTurn, now, startTimeout } from "../../runtime/time/clock.ts";
import { gateOf, pendingOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { errorIn } from "../../tasks/protocol/arguments.ts";
import { cancelledCall, failureOf, rejectResults, requestedErrors } from "../../tasks/protocol/failure.ts";
import { resultsOf } from "../../tasks/protocol/task-call.ts";
import { CALL_DEDUPLICATION_MS } from "../timeouts.ts";
import type { TaskDeps } from "./deps.ts";
import { promiseResult } from "./results.ts";
import { type CallState, type CallsOf, type DoneCall, type SentActorCall, TaskPath } from "./task-messages.ts";

interface IncomingCall {
  /** Undefined once the call has been reported. */
  result: ObjectRef | undefined;
  /** Undefined until the call has finished. */
  end: DoneCall | undefined;
  /** Aborts the wait for the arguments. Undefined once the call is handed to the actor. */
  arrival: AbortController | undefined;
  cancels: number;
}

/** The calls from one run of another node's server. */
interface Caller {
  readonly node: string;
  readonly epoch: string;
  readonly calls: Map<number, IncomingCall>;
  /** The finished calls for the next report. */
  readonly outbox: DoneCall[];
  /** Settles when the most recent call has been handed to its actor. */
  lastCall: Promise<void>;
  /** Until this time, the node is not considered gone: it may have just joined and not be listed yet. */
  newUntil: number;
  unread?: ReadonlySet<number>;
}

/** Passes the calls of other nodes to this node's actors. */
export class ActorService {
  readonly #deps: TaskDeps;
  readonly #callers = new Map<string, Caller>();
  /** The reports that are not acknowledged yet. */
  readonly reports = new WaitGroup();

  constructor(deps: TaskDeps) {
    this.#deps = deps;
  }

  /** A peer's calls run in order, even if their arguments arrive out of order. Duplicates are ignored. */
  call(node: string, { epoch, parts }: CallsOf<SentActorCall>): void {
    if (this.#callers.get(node)?.epoch !== epoch) {
      this.#remove(node);
      const newUntil = now() + this.#deps.node.directory.timeoutMs;
      this.#callers.set(node, { node, epoch, calls: new Map(), outbox: [], lastCall: Promise.resolve(), newUntil });
    }
    const caller = this.#callers.get(node)!;
    for (const call of parts) if (!caller.calls.has(call.number)) this.#add(caller, call);
  }

  states(node: string, { epoch, parts, unread }: CallsOf<number> & { unread?: number[] | undefined }): CallState[] {
    const caller = this.#callers.get(node);
    if (caller?.epoch === epoch) caller.unread = new Set(unread);
    return parts.map(number => {
      const call = caller?.epoch === epoch ? caller.calls.get(number) : undefined;
      if (call === undefined) return "unknown";
      if (call.end === undefined) return "running";
      this.#onReported(caller!, [call.end]);
      return call.end;
    });
  }

  cancel(store: Store, node: string, { epoch, parts }: CallsOf<number>): void {
    const caller = this.#callers.get(node);
    for (const [number, { length }] of Map.groupBy(caller?.epoch === epoch ? parts : [], number => number)) {
      const call = caller!.calls.get(number);
      for (; call !== undefined && call.end === undefined && call.cancels < length; call.cancels++) {
        if (call.arrival !== undefined) call.arrival.abort();
        else this.#deps.host.cancel(store, call.result!);
      }
    }
  }

  /** Forgets the calls of nodes that have left. */
  update(): void {
    for (const [node, caller] of this.#callers) {
      if (this.#deps.peers.stateOf(node) !== "gone") caller.newUntil = 0;
      else if (now() >= caller.newUntil) this.#remove(node);
    }
  }

  #remove(node: string): void {
    for (const { arrival } of this.#callers.get(node)?.calls.values() ?? []) arrival?.abort();
    this.#callers.delete(node);
  }

  #add(caller: Caller, sent: SentActorCall): void {
    const arrival = new AbortController();
    const entry: IncomingCall = { result: undefined, end: undefined, arrival, cancels: 0 };
    caller.calls.set(sent.number, entry);
    gateOf(this.#deps.store).run(store => this.#start(store, caller, entry, arrival, sent));
  }

  #start(store: Store, caller: Caller, entry: IncomingCall, arrival: AbortController, sent: SentActorCall): void {
    const { number, actor, method, args, result } = sent;
    const promised = promiseResult(store, ObjectRef.parse(result));
    entry.result = promised;
    const cell = sent.first === undefined ? undefined : promiseResult(store, ObjectRef.parse(sent.first));
    const first = cell && refsOf(store).borrow(cell);
    const given = store.parse(args);
    // Only its readers may hold a stream.
    if (cell !== undefined) this.#deps.held.hold([cell], caller.node);
    const needs = sent.needs?.map(text => store.parse(text));
    this.#deps.receiver.allowOverflow([given]);
    const arrived = store.wait([given], { signal: arrival.signal });
    // Suppress the unhandled rejection. `call` awaits this promise later, after the preceding calls.
    arrived.catch(ignore);
    const call = async () => {
      await arrived;
      const own = await gateOf(store).retry(store => pendingOf(store).promise(promised));
      arrival.signal.throwIfAborted();
      entry.arrival = undefined;
      const origin = { isInterrupted: () => caller.unread?.has(number) === true };
      const request = {
        method,
        args: given,
        result: own,
        first,
        caller: `${caller.node} ${sent.caller}`,
        needs,
        origin,
      };
      this.#deps.host.callActor({ number: actor }, request);
    };
    const fail = (error: unknown) => {
      const failure = arrival.signal.aborted ? cancelledCall(method) : failureOf(error, { task: method, pid: 0 });
      rejectResults(store, resultsOf({ result: promised, first }), failure);
    };
    caller.lastCall = caller.lastCall.then(call).catch(fail);
    store.wait([promised]).then(
      () => {
        for (const ref of needs ?? []) this.#deps.host.release(ref);
        const error = attempt(() => gateOf(store).tryNow(store => errorIn(store, promised)));
        entry.end = {
          number,
          slots: [promised.slot >>> 0],
          hasFailed: error !== undefined && !requestedErrors.has(error as object),
        };
        if (caller.outbox.push(entry.end) > 1) return;
        this.reports.add();
        inNextTurn(() => void this.#report(caller).finally(() => this.reports.done()));
      },
      error => this.#deps.log("waiting for an actor call failed", error),
    );
  }

  async #report(caller: Caller): Promise<void> {
    const finished = caller.outbox.splice(0);
    try {
      await this.#deps.peers.send(caller.node, TaskPath.DONE, { epoch: caller.epoch, parts: finished });
      this.#onReported(caller, finished);
    } catch {
      // The peer also polls the states of its calls, and learns of the results that way.
    }
  }

  #onReported({ node, calls }: Caller, finished: readonly DoneCall[]): void {
    for (const call of finished.map(({ number }) => calls.get(number))) {
      if (call?.result === undefined) continue;
      this.#deps.held.hold([call.result], node);
      call.result = undefined;
    }
    startTimeout(() => {
      for (const { number } of finished) calls.delete(number);
    }, CALL_DEDUPLICATION_MS).unref();
  }
}
