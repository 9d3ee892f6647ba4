import { fstatSync } from "node:fs";
import type { Socket } from "bun";
import { coalesced } from "../../base/clock.ts";
import type { Segment } from "../../native/segment.ts";
import { WAKE_SOCKET_POLL_MS } from "../timeouts.ts";

/** How a wake socket notifies a Store. Other copies of this package call these members, so keep their names. */
export interface WakeTarget {
  readonly segment: Segment;
  /** The core woke this thread, perhaps for another of its Stores. */
  wake(): void;
  /** The socket was closed or failed. */
  gone(cause?: unknown): void;
  /** The process is exiting. `last` is true if no application code runs after this. */
  exiting(last: boolean): void;
}

/** Holds its Store strongly only during a wait, so that an unreachable Store can be collected. */
interface Listener {
  readonly weak: WeakRef<WakeTarget>;
  strong: WakeTarget | undefined;
}

/** Cleans up after Stores that were collected without being closed. */
const dropped = new FinalizationRegistry<() => void>(forget => forget());

/** This thread's wake sockets by descriptor. Global, so that they survive a module reload (`bun --hot`). */
const KEY = Symbol.for("plasmid.bells");
const shared = globalThis as { [KEY]?: Map<number, WakeSocket> };

function wakeSockets(): Map<number, WakeSocket> {
  if (shared[KEY] === undefined) {
    const all = new Map<number, WakeSocket>();
    shared[KEY] = all;
    // Last chance for a Store to print warnings. Exit handlers registered later may still use their Stores, which the
    // core then closes on exit.
    process.on("exit", function exiting() {
      const last = process.listeners("exit").at(-1) === exiting;
      for (const socket of [...all.values()]) socket.exiting(last);
    });
  }
  return shared[KEY];
}

/** The identity of the file or socket that a descriptor refers to; empty if it was closed. */
function identityOf(fd: number): string {
  try {
    const { dev, ino } = fstatSync(fd);
    return `${dev}:${ino}`;
  } catch {
    return "";
  }
}

/**
 * The socket through which the core wakes this thread's event loop, shared by all of the thread's Stores on one
 * segment. It is always open, because other processes may ask an idle one to collect garbage, but it only keeps the
 * process alive during a wait.
 */
export class WakeSocket {
  #fd = -1;
  #identity = "";
  readonly #core: Segment["core"];
  readonly #listeners = new Map<number, Listener>();
  #socket: Socket | undefined;
  #holds = 0;
  #closed = false;

  private constructor(fd: number, core: Segment["core"]) {
    this.#core = core;
    this.#connect(fd);
  }

  #connect(fd: number): void {
    this.#fd = fd;
    this.#identity = identityOf(fd);
    wakeSockets().set(fd, this);
    if (this.#core.host !== undefined) {
      this.#opened(this.#core.host.connect(fd, () => this.#wakeAll()) as Socket);
      return;
    }
    // Ignore close and error events from a descriptor that has been replaced.
    const ifCurrent = (work: () => void) => () => {
      if (this.#fd === fd) work();
    };
    const opening = Bun.connect({
      fd,
      socket: {
        open: (socket: Socket) => this.#opened(socket),
        data: () => this.#wakeAll(),
        close: ifCurrent(() => this.#gone()),
        error: (_: Socket, error: Error) => ifCurrent(() => this.#gone(error))(),
      },
    } as unknown as Bun.TCPSocketConnectOptions);
    opening.catch(error => ifCurrent(() => this.#gone(error))());
  }

  /** Returns the wake socket of the Store's segment, and registers the Store with it. */
  static of(store: WakeTarget): WakeSocket {
    const { core, at } = store.segment;
    const fd = store.segment.check(core.plasmid_wake_fd(at));
    let socket = wakeSockets().get(fd);
    // The descriptor number may be reused from a socket that the application closed. Both then get new descriptors.
    if (socket?.replaceIfLost()) return WakeSocket.of(store);
    if (socket === undefined) socket = new WakeSocket(fd, core);
    socket.join(store);
    return socket;
  }

  /** Must be public, like everything that other Stores call: after a hot reload, private members are inaccessible. */
  join(store: WakeTarget): void {
    const { at } = store.segment;
    const listener: Listener = { weak: new WeakRef(store), strong: undefined };
    this.#listeners.set(at, listener);
    // By the time the callback runs, the core may have reused the address for another store.
    dropped.register(store, () => this.#listeners.get(at) === listener && this.#forget(at), listener);
  }

  /** Keeps the Store alive until `unlisten`. */
  listen(store: WakeTarget): void {
    const listener = this.#listeners.get(store.segment.at);
    if (listener !== undefined) listener.strong = store;
  }

  unlisten(store: WakeTarget): void {
    const listener = this.#listeners.get(store.segment.at);
    if (listener !== undefined) listener.strong = undefined;
  }

  /** Keeps the process alive until a matching `release`. */
  hold(): void {
    if (this.#holds++ !== 0) return;
    this.#socket?.ref();
    this.#scheduleCheck();
  }

  release(): void {
    if (--this.#holds === 0) this.#socket?.unref();
  }

  /** Unregisters a closed Store. */
  leave(store: WakeTarget): void {
    const { at } = store.segment;
    const listener = this.#listeners.get(at);
    if (listener === undefined) return;
    dropped.unregister(listener);
    this.#forget(at);
  }

  exiting(last: boolean): void {
    for (const { weak } of [...this.#listeners.values()]) weak.deref()?.exiting(last);
  }

  #wakeAll(): void {
    for (const { weak } of [...this.#listeners.values()]) weak.deref()?.wake();
  }

  #isLost(): boolean {
    return identityOf(this.#fd) !== this.#identity;
  }

  // Don't close the socket: its descriptor may now refer to one of the application's files.
  #abandon(): void {
    this.#socket?.unref();
    this.#socket = undefined;
  }

  // Other code may close the descriptor by mistake. The event loop would not notice, and would wait forever.
  readonly #scheduleCheck = coalesced(() => {
    if (this.#closed || this.#holds === 0) return;
    this.replaceIfLost();
    this.#scheduleCheck();
  }, WAKE_SOCKET_POLL_MS);

  /** Switches to a new descriptor if the application has closed this one. */
  replaceIfLost(): boolean {
    if (!this.#isLost()) return false;
    this.#abandon();
    wakeSockets().delete(this.#fd);
    this.#core.plasmid_wake_fd_close(this.#fd);
    const stores = [...this.#listeners.values()].map(({ weak }) => weak.deref());
    // Call it for every Store, because the core records a descriptor for each.
    const fds = stores.map(store => (store === undefined ? -1 : this.#core.plasmid_wake_fd(store.segment.at)));
    const fd = fds.find(fd => fd >= 0);
    if (fd === undefined) {
      this.#gone();
      return true;
    }
    this.#connect(fd);
    // Handle any events that were missed while the descriptor was closed.
    this.#wakeAll();
    return true;
  }

  #opened(socket: Socket): void {
    if (this.#closed) {
      socket.terminate();
      return;
    }
    this.#socket = socket;
    if (this.#holds === 0) socket.unref();
  }

  #forget(at: number): void {
    this.#listeners.delete(at);
    if (this.#listeners.size === 0) this.#end();
  }

  #end(): void {
    if (this.#closed) return;
    this.#closed = true;
    wakeSockets().delete(this.#fd);
    this.#core.plasmid_wake_fd_close(this.#fd);
    if (this.#isLost()) this.#abandon();
    this.#socket?.terminate();
    this.#socket = undefined;
  }

  // Fails pending and future waits, which could never be woken.
  #gone(cause?: unknown): void {
    if (this.#closed) return;
    this.#socket = undefined;
    this.#end();
    for (const { weak } of [...this.#listeners.values()]) weak.deref()?.gone(cause);
  }
}
