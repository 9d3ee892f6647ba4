import { dispatcher, ignore } from "../../rpc/dispatch.ts";
import type { Store } from "../../store/store.ts";
import type { ActorCommands, FromWorker, ToWorker } from "../protocol/messages.ts";
import { ActorRunner } from "../worker/actor-runner.ts";

/** Runs an actor in this process when other processes cannot open the store. Mirrors the interface of `Child`. */
export class InlineActor {
  readonly pid = process.pid;
  /** See `Child.reason`. */
  readonly reason = "it stopped before the call finished";
  readonly #store: Store;
  readonly #onMessage: (message: FromWorker) => void;
  readonly #onExit: () => void;
  #runner: ActorRunner | undefined;
  #hasEnded = false;

  constructor(store: Store, onMessage: (message: FromWorker) => void, onExit: () => void) {
    this.#store = store;
    this.#onMessage = onMessage;
    this.#onExit = onExit;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** No-op if the actor has stopped. */
  send(message: ToWorker): void {
    if (!this.#hasEnded) this.#dispatch(message);
  }

  readonly #dispatch = dispatcher<ActorCommands, [], ToWorker>({
    actor: ({ actor }) => {
      const link = { send: this.#onMessage, reply: () => false, wake: ignore, onIdle: ignore };
      this.#runner = new ActorRunner(this.#store, actor, link, () => {
        this.#hasEnded = true;
      });
    },
    call: message => this.#runner?.add(message),
    cancel: ({ cancel }) => this.#runner?.cancel(cancel),
    dispose: () => void this.#runner?.dispose(),
  });

  /** No-op, because this actor stores all its results. */
  takeReplies(): void {}

  kill(): void {
    void this.end();
  }

  /** Stops the actor. A running call cannot be interrupted, so its result is ignored. */
  async end(): Promise<void> {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#runner?.end();
    this.#onExit();
  }
}
