import type { AsyncLocalStorage } from "node:async_hooks";
import type { Eager } from "../../base/async/eager.ts";
import { isThenable } from "../../base/async/race.ts";
import { TimedOutError } from "../../base/errors.ts";
import { now } from "../../runtime/time/clock.ts";
import { SLOW_UPDATE_MS } from "../timeouts.ts";
import type { LockGate } from "../wait/lock-gate.ts";
import { countAsWait } from "../wait/thread-waits.ts";
import { checkSignal, type WaitOptions, within } from "../wait/wait-options.ts";

/** One call of an update's function. All code that it starts inherits this context, even code that outlives it. */
interface FunctionCall {
  /** Undefined once the function has finished. */
  update: QueuedWrite | undefined;
  readonly outer: FunctionCall | undefined;
}

const REMEDY =
  "The function of an update must not wait for a later write to its name. If it is only slow, pass a longer timeout.";

/** Created by the first `updateAsync`, because loading its module takes milliseconds. */
let calls: AsyncLocalStorage<FunctionCall> | undefined;

function innermostRunning(call: FunctionCall | undefined): FunctionCall | undefined {
  let found = call;
  while (found !== undefined && found.update === undefined) found = found.outer;
  return found;
}

/** Runs one Store's asynchronous writes to each name one at a time, in the order of their calls. */
export class WriteQueues {
  /** If false, each write has a queue to itself. */
  isOrdered = true;
  readonly #store: string;
  readonly #lock: LockGate;
  /** The last write in the queue of each name. */
  readonly #tails = new Map<string, QueuedWrite>();

  constructor(store: string, lock: LockGate) {
    this.#store = store;
    this.#lock = lock;
  }

  /** The caller must dispose of the result when it has written the name, or has failed. */
  enter(name: string): QueuedWrite {
    return new QueuedWrite(this.#store, this.#lock, this.isOrdered ? this.#tails : new Map(), name);
  }

  /** Fails the writes that are waiting. */
  close(createError: () => Error): void {
    for (const tail of this.#tails.values()) tail.failWaiters(createError());
    this.#tails.clear();
  }
}

/** A write's place in the queue of its name. */
export class QueuedWrite implements Disposable {
  readonly #store: string;
  readonly #lock: LockGate;
  readonly #tails: Map<string, QueuedWrite>;
  readonly #name: string;
  /** The function that has started this write, and may be awaiting it. */
  readonly #caller = innermostRunning(calls?.getStore());
  #previous: QueuedWrite | undefined;
  #next: QueuedWrite | undefined;
  #isWaiting: boolean;
  /** While its function is running: when the writes behind it give up, unless they have a timeout. */
  #overdueAt = Infinity;
  /** Resolves when that changes, or this write leaves the queue. Created by the first write that waits for it. */
  #changed: PromiseWithResolvers<void> | undefined;
  #closed: Error | undefined;

  constructor(store: string, lock: LockGate, tails: Map<string, QueuedWrite>, name: string) {
    this.#store = store;
    this.#lock = lock;
    this.#tails = tails;
    this.#name = name;
    this.#previous = tails.get(name);
    if (this.#previous !== undefined) this.#previous.#next = this;
    tails.set(name, this);
    this.#isWaiting = this.#blocker() !== undefined;
  }

  /** If true, the write must call `wait` first. */
  get isWaiting(): boolean {
    return this.#isWaiting;
  }

  /** Whether the function of an update has started this write. */
  get isNested(): boolean {
    return this.#caller !== undefined;
  }

  /** Waits for the earlier writes, until the `now()` time `deadline`. @throws TimedOutError, AbortedError, StoreClosedError */
  *wait(options: WaitOptions, deadline: number | undefined): Eager<void> {
    for (let blocker = this.#blocker(); blocker !== undefined && !this.#closed; blocker = this.#blocker()) {
      blocker.#changed ??= Promise.withResolvers();
      const what = `waiting for earlier writes to ${JSON.stringify(this.#name)}`;
      // The context cannot show every function that awaits this write: it may do so through a task or a shared promise.
      const limit = deadline ?? blocker.#overdueAt;
      // If the earlier writes wait for a stuck lock, its holder is the cause.
      yield countAsWait(within(blocker.#changed.promise, what, options, limit, this.#store, REMEDY)).catch(error => {
        throw (error instanceof TimedOutError && this.#lock.error) || error;
      });
    }
    if (this.#closed) throw this.#closed;
    checkSignal(options, this.#store);
    this.#isWaiting = false;
  }

  /** Calls the function of this update, and awaits its result. Meanwhile, the writes that it starts may go first. */
  *callFunction(work: () => unknown, options: WaitOptions, deadline: number): Eager<unknown> {
    calls ??= new (process.getBuiltinModule("node:async_hooks").AsyncLocalStorage)();
    const call: FunctionCall = { update: this, outer: this.#caller };
    try {
      const result = calls.run(call, work);
      if (!isThenable(result)) return result;
      this.#notify(now() + SLOW_UPDATE_MS);
      // A lazy thenable, such as a query, only starts its work now.
      return yield calls.run(call, () => within(Promise.resolve(result), "the update", options, deadline, this.#store));
    } finally {
      call.update = undefined;
      this.#notify();
    }
  }

  failWaiters(error: Error): void {
    for (let write: QueuedWrite | undefined = this; write !== undefined; write = write.#previous) {
      write.#closed = error;
      write.#notify();
    }
  }

  [Symbol.dispose](): void {
    const previous = this.#previous;
    if (previous !== undefined) previous.#next = this.#next;
    if (this.#next !== undefined) this.#next.#previous = previous;
    else if (previous === undefined || this.#closed) this.#tails.delete(this.#name);
    else this.#tails.set(this.#name, previous);
    this.#notify();
  }

  #notify(overdueAt = Infinity): void {
    this.#overdueAt = overdueAt;
    this.#changed?.resolve();
    this.#changed = undefined;
  }

  /** Returns the last of the earlier writes that this one can wait for without a deadlock. */
  #blocker(): QueuedWrite | undefined {
    let blocker = this.#previous;
    if (blocker === undefined || this.#caller === undefined) return blocker;
    // A write may hold up the update whose function has started it, and all that are waiting behind it.
    const heldUp = new Set<QueuedWrite>([this]);
    for (const write of heldUp) {
      const update = innermostRunning(write.#caller)?.update;
      if (update !== undefined) heldUp.add(update);
      let next = write.#next;
      while (next !== undefined && !next.#isWaiting) next = next.#next;
      if (next !== undefined) heldUp.add(next);
    }
    while (blocker !== undefined && heldUp.has(blocker)) blocker = blocker.#previous;
    return blocker;
  }
}
