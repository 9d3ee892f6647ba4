import { clearInterval, setInterval } from "node:timers";
import { addon } from "./addon.node.ts";
import type { SocketEvents, WatchedSocket } from "./wake.ts";

const POLL_MS = 5;

/** Jest runs each file in a context of its own, but the event loop can watch a descriptor only once. */
export const threadGlobal: object = process.getBuiltinModule("node:vm").runInThisContext("globalThis");

export function watchSocket(fd: number, { opened, woken, closed }: SocketEvents): void {
  if (addon.eventLoop === null) return void opened(poll(fd, woken));
  const watcher = addon.watch(fd, isReadable => (isReadable ? woken() : closed()));
  // The caller has not registered its listeners yet.
  if (watcher === null) return void Promise.resolve().then(() => closed());
  opened({
    ref: () => addon.setReferenced(watcher, true),
    unref: () => addon.setReferenced(watcher, false),
    abandon: () => addon.unwatch(watcher, false),
    terminate: () => addon.unwatch(watcher, true),
  });
}

/** Polling fallback for runtimes without libuv, such as Deno. Spurious wake-ups and a full socket are both harmless. */
function poll(fd: number, woken: () => void): WatchedSocket {
  const timer = setInterval(woken, POLL_MS);
  return {
    ref: () => timer.ref(),
    unref: () => timer.unref(),
    abandon: () => clearInterval(timer),
    terminate() {
      clearInterval(timer);
      addon.closeFile(fd);
    },
  };
}
