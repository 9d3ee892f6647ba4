import { fstatSync } from "node:fs";
import type { Socket } from "bun";
import { startTimeout } from "../../base/clock.ts";
import type { Segment } from "../../native/segment.ts";
import { WAKE_SOCKET_POLL_MS } from "../timeouts.ts";

/** A Store as its wake socket sees it. */
export interface WakeTarget {
  readonly segment: Segment;
  /** The core woke this thread, perhaps for another of its Stores. */
  wake(): void;
  /** The socket was closed or failed. */
  gone(cause?: unknown): void;
  /** The process exits. `last`: no other code of the program runs after this. */
  exiting(last: boolean): void;
}

/** Keeps its Store alive only while the program waits for something through it. A dropped Store can then be collected. */
interface Listener {
  readonly weak: WeakRef<WakeTarget>;
  strong: WakeTarget | undefined;
}

/** Cleans up after Stores that were dropped without a close. */
const dropped = new FinalizationRegistry<() => void>(forget => forget());

/** The wake sockets of this thread by descriptor. A module that is loaded again (`bun --hot`) finds those of the earlier one. */
const KEY = Symbol.for("plasmid.bells");
const shared = globalThis as { [KEY]?: Map<number, WakeSocket> };

function wakeSockets(): Map<number, WakeSocket> {
  if (shared[KEY] === undefined) {
    const all = new Map<number, WakeSocket>();
    shared[KEY] = all;
    // The last chance for a Store to warn, because the event loop has no further turn. Exit handlers that the program added later may still use
    // their Stores. The core closes those when the process ends.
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
 * The socket by which the core wakes this thread's event loop: one for all Stores that the thread has open on one segment. It is open from
 * the start, because other processes may ask an idle one for a garbage collection; it keeps the process alive only while something is awaited.
 */
export class WakeSocket {
  #fd = -1;
  #identity = "";
  readonly #core: Segment["core"];
  readonly #listeners = new Map<number, Listener>();
  #socket: Socket | undefined;
  #holds = 0;
  #over = false;
  #checksLater = false;

  private constructor(fd: number, core: Segment["core"]) {
    this.#core = core;
    this.#connect(fd);
  }

  #connect(fd: number): void {
    this.#fd = fd;
    this.#identity = identityOf(fd);
    wakeSockets().set(fd, this);
    if (this.#core.host !== undefined) {
      this.#opened(this.#core.host.connect(fd, () => this.#woken()) as Socket);
      return;
    }
    // A descriptor that was lost may still report its end.
    const ifCurrent = (work: () => void) => () => {
      if (this.#fd === fd) work();
    };
    const opening = Bun.connect({
      fd,
      socket: {
        open: (socket: Socket) => this.#opened(socket),
        data: () => this.#woken(),
        close: ifCurrent(() => this.#gone()),
        error: (_: Socket, error: Error) => ifCurrent(() => this.#gone(error))(),
      },
    } as unknown as Bun.TCPSocketConnectOptions);
    opening.catch(error => ifCurrent(() => this.#gone(error))());
  }

  /** The wake socket of the Store's segment; the Store joins it. */
  static of(store: WakeTarget): WakeSocket {
    const { core, at } = store.segment;
    const fd = store.segment.check(core.plasmid_wake_fd(at));
    let socket = wakeSockets().get(fd);
    // The number may be that of a socket that the program has closed. Both then get another one.
    if (socket?.replaceIfLost()) return WakeSocket.of(store);
    if (socket === undefined) socket = new WakeSocket(fd, core);
    socket.join(store);
    return socket;
  }

  /** Public, like all that other Stores call: after a reload they have another class of the same name, without its private members. */
  join(store: WakeTarget): void {
    const { at } = store.segment;
    const listener: Listener = { weak: new WeakRef(store), strong: undefined };
    this.#listeners.set(at, listener);
    // By the time of the callback, the core may have given the address to another store.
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

  /** Keeps the process alive until `release` was called as often. */
  hold(): void {
    if (this.#holds++ !== 0) return;
    this.#socket?.ref();
    this.#checkLater();
  }

  release(): void {
    if (--this.#holds === 0) this.#socket?.unref();
  }

  /** The Store is closed. */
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

  #woken(): void {
    for (const { weak } of [...this.#listeners.values()]) weak.deref()?.wake();
  }

  #isLost(): boolean {
    return identityOf(this.#fd) !== this.#identity;
  }

  // The socket must not be closed: its descriptor may refer to a file of the program by now.
  #abandon(): void {
    this.#socket?.unref();
    this.#socket = undefined;
  }

  // Other code in the process may close the descriptor by mistake. The event loop is not told, and would wait for ever.
  #checkLater(): void {
    if (this.#checksLater) return;
    this.#checksLater = true;
    const check = () => {
      this.#checksLater = false;
      if (this.#over || this.#holds === 0) return;
      this.replaceIfLost();
      this.#checkLater();
    };
    startTimeout(check, WAKE_SOCKET_POLL_MS).unref();
  }

  /** Takes another descriptor if the program has closed this one. */
  replaceIfLost(): boolean {
    if (!this.#isLost()) return false;
    this.#abandon();
    wakeSockets().delete(this.#fd);
    this.#core.plasmid_wake_fd_close(this.#fd);
    const stores = [...this.#listeners.values()].map(({ weak }) => weak.deref());
    // All of them, because the core has a descriptor for each Store.
    const fds = stores.map(store => (store === undefined ? -1 : this.#core.plasmid_wake_fd(store.segment.at)));
    const fd = fds.find(fd => fd >= 0);
    if (fd === undefined) {
      this.#gone();
      return true;
    }
    this.#connect(fd);
    // For the events since the loss.
    this.#woken();
    return true;
  }

  #opened(socket: Socket): void {
    if (this.#over) {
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
    if (this.#over) return;
    this.#over = true;
    wakeSockets().delete(this.#fd);
    this.#core.plasmid_wake_fd_close(this.#fd);
    if (this.#isLost()) this.#abandon();
    this.#socket?.terminate();
    this.#socket = undefined;
  }

  // Pending waits would never be woken. They fail, and so do later ones.
  #gone(cause?: unknown): void {
    if (this.#over) return;
    this.#socket = undefined;
    this.#end();
    for (const { weak } of [...this.#listeners.values()]) weak.deref()?.gone(cause);
  }
}
