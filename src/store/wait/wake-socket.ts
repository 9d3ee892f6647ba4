import { fstatSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import type { Segment } from "../../native/segment.ts";
import { symbols } from "../../native/symbols.ts";
import { type Weak, weakRef } from "../../runtime/collector/collector.ts";
import { threadGlobal, type WatchedSocket, watchSocket } from "../../runtime/core/wake.ts";
import { coalesced } from "../../runtime/time/clock.ts";
import { WAKE_SOCKET_POLL_MS } from "../timeouts.ts";

/** How a wake socket notifies a Store. Other copies of this package call these members, so keep their names. */
export interface WakeTarget {
  readonly segment: Segment;
  /** Called when the core wakes this thread, perhaps for another of its Stores. */
  wake(): void;
  /** Called when the socket closes or fails. */
  gone(cause?: unknown): void;
  /** Called at process exit, if no application code runs after this. */
  exiting(): void;
}

/** A Store registered with a wake socket. `strong` is only set during a wait, so an idle Store can be collected. */
interface Listener {
  readonly weak: Weak<WakeTarget>;
  strong: WakeTarget | undefined;
}

/** Cleans up after Stores that were collected without being closed. */
const dropped = new FinalizationRegistry<() => void>(forget => forget());

/** This thread's wake sockets by descriptor. Global, so that they survive a module reload (`bun --hot`). */
const KEY = Symbol.for("plasmid.bells");

function wakeSockets(): Map<number, WakeSocket> {
  // Each in-process core numbers its own descriptors, and Jest loads one for every test file.
  const shared = (symbols().host ?? threadGlobal) as { [KEY]?: Map<number, WakeSocket> };
  if (shared[KEY] === undefined) {
    const all = new Map<number, WakeSocket>();
    shared[KEY] = all;
    process.on("exit", function exiting() {
      // A later handler may still use the stores.
      if (process.listeners("exit").at(-1) !== exiting) return;
      for (const socket of [...all.values()]) socket.exiting();
      // Stores that were garbage collected are no longer in the list, but may still be open.
      symbols().plasmid_close_remaining();
    });
  }
  return shared[KEY];
}

/** The identity of the file or socket that a descriptor refers to; empty if it was closed. */
function identityOf(fd: number): string {
  const stats = attempt(() => fstatSync(fd));
  return stats === undefined ? "" : `${stats.dev}:${stats.ino}`;
}

/**
 * The socket through which the core wakes this thread's event loop, shared by all of the thread's Stores on one
 * segment. It stays open even when nothing is waiting, because other processes may request a garbage collection at any
 * time. It only keeps the process alive during a wait.
 */
export class WakeSocket {
  #fd = -1;
  #identity = "";
  readonly #core: Segment["core"];
  readonly #listeners = new Map<number, Listener>();
  #socket: WatchedSocket | undefined;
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
      this.#opened(this.#core.host.connect(fd, () => this.wakeAll()));
      return;
    }
    watchSocket(fd, {
      opened: socket => this.#opened(socket),
      woken: () => this.wakeAll(),
      // Ignore a descriptor that has been replaced.
      closed: cause => this.#fd === fd && this.#gone(cause),
    });
  }

  /** Returns the wake socket of the Store's segment, and registers the Store with it. */
  static of(store: WakeTarget): WakeSocket {
    const { core, at } = store.segment;
    const fd = store.segment.check(core.plasmid_wake_fd(at));
    let socket = wakeSockets().get(fd);
    // The cached socket may be stale: the application closed its descriptor, and the number was reused. If so, retry.
    if (socket?.replaceIfLost()) return WakeSocket.of(store);
    if (socket === undefined) socket = new WakeSocket(fd, core);
    socket.join(store);
    return socket;
  }

  /** Registers a Store. Public, because after a hot reload the new module copy cannot access private members. */
  join(store: WakeTarget): void {
    const { at } = store.segment;
    const listener: Listener = { weak: weakRef(store), strong: undefined };
    this.#listeners.set(at, listener);
    // Unregister a garbage-collected Store, unless the core has since reused its address `at` for another one.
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

  exiting(): void {
    for (const { weak } of [...this.#listeners.values()]) weak.deref()?.exiting();
  }

  wakeAll(): void {
    for (const { weak } of [...this.#listeners.values()]) weak.deref()?.wake();
  }

  #isLost(): boolean {
    return identityOf(this.#fd) !== this.#identity;
  }

  // Drops the socket without closing it, because its descriptor may now refer to one of the application's files.
  #abandon(): void {
    this.#socket?.unref();
    this.#socket?.abandon?.();
    this.#socket = undefined;
  }

  // Checks periodically that other code has not closed the descriptor, which would make waits hang forever.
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
    // Request the new descriptor for every Store, because the core records it per Store.
    const fds = stores.map(store => (store === undefined ? -1 : this.#core.plasmid_wake_fd(store.segment.at)));
    const fd = fds.find(fd => fd >= 0);
    if (fd === undefined) {
      this.#gone();
      return true;
    }
    this.#connect(fd);
    // Handle any events that were missed while the descriptor was closed.
    this.wakeAll();
    return true;
  }

  #opened(socket: WatchedSocket): void {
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

  // Handles the loss of the socket by failing pending and future waits, since nothing could wake them.
  #gone(cause?: unknown): void {
    if (this.#closed) return;
    this.#socket = undefined;
    this.#end();
    for (const { weak } of [...this.#listeners.values()]) weak.deref()?.gone(cause);
  }
}
