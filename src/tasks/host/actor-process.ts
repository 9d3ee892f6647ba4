import { race } from "../../base/async/race.ts";
import { timeouts } from "../../base/timeouts.ts";
import { isInProcess } from "../../native/backend.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { dispatcher, ignore } from "../../rpc/dispatch.ts";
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
import type { Client } from "./clients.ts";
import { InlineActor } from "./inline-actor.ts";

/** How a host starts the processes of its actors. */
export interface ActorProcesses extends WorkerSettings {
  readonly code: ServedCode | undefined;
}

export interface ProcessEvents {
  /** Precedes `onExit`, unless the process has died in its constructor. */
  onConstructed(outcome: { readonly value: ActorTraits } | { readonly error: unknown }): void;
  onCalled(calls: readonly number[]): void;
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
  readonly #onEarlierRelease: (() => void) | undefined;
  /** A pending object that the process fulfils when the constructor returns, or rejects if it throws. */
  #made: ObjectRef | undefined;
  readonly #exit = new AbortController();
  readonly #disposed = Promise.withResolvers<void>();
  #isDisposable = false;

  constructor(store: Store, workers: ActorProcesses, message: Omit<ActorMessage, "made">, events: ProcessEvents) {
    const { program, open, inlineStore, onOutput, keepAlive } = workers;
    const gate = gateOf(store);
    const made = pendingOf(store).promise();
    this.#type = message.type;
    this.#events = events;
    this.#onEarlierRelease = workers.onEarlierRelease;
    this.#made = made;
    const onMessage = (message: FromWorker) => this.#receive(message);
    const onExit = () => {
      this.#exit.abort();
      gate.run(store => {
        if (store.closed) return;
        this.#readTraits(store);
        events.onExit(store);
      });
    };
    this.child = isInProcess()
      ? new InlineActor(inlineStore!, onMessage, onExit)
      : new Child(program, { onOutput, directory: open.directory }).open(open, onMessage, onExit);
    if (keepAlive === false && this.child instanceof Child) this.child.unref();
    this.child.send({ actor: { ...message, made: wordsOf(made) } });
    const { signal } = this.#exit;
    this.constructing = gate
      .retry(store => store.wait([made], { signal }))
      .then(() => gate.retry(store => this.#readTraits(store)))
      .catch(error => void (signal.aborted || events.onConstructed({ error })));
  }

  /** Runs the actor's dispose method, if it has one. */
  async dispose(): Promise<void> {
    if (!this.#isDisposable || this.child.hasEnded) return;
    const timeoutMs = timeouts.actorDisposeMs;
    const what = `Actor "${withoutFingerprints(this.#type)}" was stopped by force`;
    const onTimeout = () =>
      process.emitWarning(`${what}: its dispose method did not finish within ${timeoutMs} ms.`, "PlasmidWarning");
    this.child.send({ dispose: true });
    await race(this.#disposed.promise, { timeoutMs, onTimeout, signal: this.#exit.signal, onAbort: ignore });
  }

  #readTraits(store: Store): void {
    const outcome = this.#made && outcomeOf(store, this.#made as ObjectRef<ActorTraits>);
    if (outcome === undefined) return;
    this.#made = undefined;
    this.#isDisposable = "value" in outcome && outcome.value.isDisposable === true;
    this.#events.onConstructed(outcome);
  }

  readonly #receive = dispatcher<WorkerReports, [], FromClient>(
    {
      called: ({ called }) => this.#events.onCalled(called),
      disposed: () => this.#disposed.resolve(),
      ready: ({ sharesIds }) => void (sharesIds || this.#onEarlierRelease?.()),
      isBlocked: ignore,
      blocked: ignore,
      isFull: ignore,
      done: ignore,
      retry: ignore,
      answered: ignore,
      retire: ignore,
      hasStopHooks: ignore,
      stale: ignore,
    },
    request => this.#events.onRequest(request, this.child),
  );
}
