import { dispatcher } from "../../rpc/dispatch.ts";
import type { Store } from "../../store/store.ts";
import type { ActorCommands, FromWorker, ToWorker } from "../protocol/messages.ts";
import { ActorRunner } from "../worker/actor-runner.ts";

/** An actor within this process, where no other one can open its store. Its host uses it like a `Child`. */
export class InlineActor {
  readonly pid = process.pid;
  /** Why it answers no calls after its end. */
  readonly reason = "it ended before the call did";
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

  /** Without effect on an actor that has ended. */
  send(message: ToWorker): void {
    if (!this.#hasEnded) this.#dispatch(message);
  }

  readonly #dispatch = dispatcher<ActorCommands, [], ToWorker>({
    actor: ({ actor }) => {
      this.#runner = new ActorRunner(this.#store, actor, this.#onMessage, () => {
        this.#hasEnded = true;
      });
    },
    call: ({ call }) => this.#runner?.add(call),
    cancel: ({ cancel }) => this.#runner?.cancel(cancel),
  });

  /** Begins no further calls. Nothing can end one that runs, so its result no longer counts. */
  async end(): Promise<void> {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#runner?.end();
    this.#onExit();
  }
}
