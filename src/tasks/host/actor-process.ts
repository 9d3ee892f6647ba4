import { race } from "../../base/async/race.ts";
import { timeouts } from "../../base/timeouts.ts";
import { warn } from "../../base/warnings.ts";
import { isInProcess } from "../../native/backend.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { dispatcher } from "../../rpc/dispatch.ts";
import { gateOf, pendingOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import type { ServedCode } from "../code/served-code.ts";
import { Child, type WorkerSettings } from "../process/child.ts";
import { outcomeOf } from "../protocol/arguments.ts";
import { withoutFingerprints } from "../protocol/definitions.ts";
import {
  type ActorMessage,
  type ActorTraits,
  type FromClient,
  type FromWorker,
  type WorkerReports,
  wordsOf,
} from "../protocol/messages.ts";
import type { CallTimers } from "./call-timers.ts";
import type { Client } from "./clients.ts";
import { InlineActor } from "./inline-actor.ts";

/** How a host starts the processes of its actors. */
export interface ActorProcesses extends WorkerSettings {
  readonly code: ServedCode | undefined;
}

export interface ProcessEvents {
  /** Precedes `onExit`, unless the process has died in its constructor. */
  onConstructed(outcome: { readonly value: ActorTraits } | { readonly error: unknown }): void;
  onReply(call: number, value: string): void;
  onCalled(report: WorkerReports["called"]): void;
  onRequest(message: FromClient, from: Client): void;
  /** Runs in the store's gate, and so is repeated if the lock is stuck. */
  onExit(store: Store): void;
}

/** One instance of an actor: a child process, or its in-process stand-in. */
export class ActorProcess {
  readonly child: Child | InlineActor;
  /** Resolves when the constructor has returned or thrown, or the process has exited. */
  readonly constructing: Promise<void>;
  readonly #type: string;
  readonly #events: ProcessEvents;
  /** A pending object that the process fulfils when the constructor returns, or rejects if it throws. */
  #made: ObjectRef | undefined;
  readonly #exit = new AbortController();
  readonly #disposed = Promise.withResolvers<string | undefined>();
  #isDisposable = false;

  constructor(
    store: Store,
    workers: ActorProcesses,
    message: Omit<ActorMessage, "made">,
    events: ProcessEvents,
    readonly timers: CallTimers,
  ) {
    const { program, open, inlineStore, onOutput, keepAlive } = workers;
    const gate = gateOf(store);
    const made = pendingOf(store).promise();
    this.#type = message.type;
    this.#events = events;
    this.#made = made;
    const onMessage = (message: FromWorker) => this.#receive(message);
    const onExit = () => {
      this.#exit.abort();
      timers.close();
      gate.run(store => {
        if (store.closed) return;
        const error = this.child instanceof Child && this.child.versionError;
        if (error) events.onConstructed({ error });
        else this.#readTraits(store);
        events.onExit(store);
      });
    };
    this.child = isInProcess()
      ? new InlineActor(inlineStore!, onMessage, onExit)
      : new Child(program, onOutput).open(open, onMessage, onExit);
    if (this.child instanceof Child) this.child.onReply = events.onReply;
    if (keepAlive === false && this.child instanceof Child) this.child.unref();
    this.child.send({ actor: { ...message, made: wordsOf(made) } });
    const { signal } = this.#exit;
    this.constructing = gate
      .retry(store => store.wait([made], { signal }))
      .then(() => gate.retry(store => this.#readTraits(store)))
      .catch(error => void (signal.aborted || events.onConstructed({ error })));
  }

  /** Runs the actor's dispose method, if it has one. Returns a message if that has failed. */
  async dispose(): Promise<string | undefined> {
    if (!this.#isDisposable || this.child.hasEnded) return undefined;
    const timeoutMs = timeouts.actorDisposeMs;
    const failed = (how: string) =>
      `Actor "${withoutFingerprints(this.#type)}" has stopped, but its dispose method ${how}.`;
    const onTimeout = () => {
      const text = failed(`did not finish within ${timeoutMs} ms`);
      warn("PLASMID_BACKGROUND_FAILURE", text);
      return text;
    };
    const onAbort = () => (this.timers.verdict ? undefined : failed("did not finish before its process exited"));
    const disposed = this.#disposed.promise.then(thrown => thrown && failed(`threw ${thrown}`));
    this.child.send({ dispose: true });
    const failure = await race(disposed, { timeoutMs, onTimeout, signal: this.#exit.signal, onAbort });
    // The method has had its time.
    if (this.child instanceof Child) this.child.state.delayExit(-timeoutMs);
    return failure;
  }

  #readTraits(store: Store): void {
    const outcome = this.#made && outcomeOf(store, this.#made as ObjectRef<ActorTraits>);
    if (outcome === undefined) return;
    this.#made = undefined;
    this.#isDisposable = "value" in outcome && outcome.value.isDisposable === true;
    if (this.#isDisposable && this.child instanceof Child) this.child.state.delayExit(timeouts.actorDisposeMs);
    this.#events.onConstructed(outcome);
  }

  readonly #receive = dispatcher<Pick<WorkerReports, "called" | "clock" | "disposed">, [], FromWorker>(
    {
      called: report => this.#events.onCalled(report),
      clock: report => this.timers.onClock(report),
      disposed: ({ thrown }) => this.#disposed.resolve(thrown),
    },
    // The host ignores the reports that only matter for workers.
    request => this.#events.onRequest(request as FromClient, this.child),
  );
}
