/** Lets a datagram socket wake the event loop. */

/** A socket that the event loop watches. It keeps the process alive until `unref`. */
export interface WatchedSocket {
  ref(): void;
  unref(): void;
  /** Stops watching a descriptor that other code has closed. Missing if the runtime can only `terminate`. */
  abandon?(): void;
  /** Stops watching, and closes the descriptor. */
  terminate(): void;
}

export interface SocketEvents {
  /** Called once, perhaps synchronously. */
  opened(socket: WatchedSocket): void;
  /** Called after datagrams have been read and discarded. */
  woken(): void;
  closed(cause?: unknown): void;
}

/** Holds the state that all copies of the package in this thread share. */
export const threadGlobal: object = globalThis;

export function watchSocket(fd: number, { opened, woken, closed }: SocketEvents): void {
  const socket = {
    open: opened,
    data: woken,
    close: () => closed(),
    error: (_: unknown, error: Error) => closed(error),
  };
  Bun.connect({ fd, socket } as unknown as Bun.TCPSocketConnectOptions).catch(closed);
}
