/** Starts processes that exchange JSON with this one, and reads their output. */
import { closeSync } from "node:fs";

export interface Subprocess {
  readonly pid: number;
  readonly exitCode: number | null;
  readonly signalCode: string | number | null;
  readonly exited: Promise<unknown>;
  /** May throw ERR_IPC_CHANNEL_CLOSED. */
  send(message: object): void;
  disconnect(): void;
  /** Whether the child and its channel keep this process alive, as they do at first. */
  ref(): void;
  unref(): void;
}

export interface SpawnOptions {
  readonly cwd?: string;
  readonly argv0?: string;
  readonly env: Record<string, string | undefined>;
  /** The socket for the child's stderr, which the call closes. The child has no input. */
  readonly stderr: number;
  /** Like `stderr`. Default: the child shares this process's stdout. */
  readonly stdout?: number | undefined;
  /** The child's descriptors from 3 on. */
  readonly descriptors: readonly number[];
  ipc(message: object): void;
  onExit(child: Subprocess): void;
}

/** In a process group of its own, the child does not get the terminal's Ctrl-C, and can be killed with its subprocesses. */
export function spawnWithIpc(command: string[], { stdout, stderr, descriptors, ...options }: SpawnOptions): Subprocess {
  using _stderr = { [Symbol.dispose]: () => closeSync(stderr) };
  using _stdout = stdout === undefined ? undefined : { [Symbol.dispose]: () => closeSync(stdout) };
  const stdio = ["ignore", stdout ?? "inherit", stderr, ...descriptors] as ["ignore", "inherit", number];
  return Bun.spawn(command, { ...options, detached: true, stdio, serialization: "json" });
}

/** In a child, returns a function that sends to the parent. It drops messages once the channel is closed. */
export function parentChannel(): ((message: object) => unknown) | undefined {
  return process.send?.bind(process);
}

/** Closes a descriptor that the core has opened. In a Worker of Node.js, `closeSync` would warn. */
export const closeFile = (descriptor: number): void => closeSync(descriptor);

export interface DescriptorReader {
  readonly ended: Promise<void>;
  cancel(): void;
}

/**
 * Reads a socket until it ends, then closes it. `onClose` is called before the descriptor can be reused. It does not keep
 * the process alive.
 */
export function readToEnd(fd: number, onData: (chunk: Uint8Array) => void, onClose: () => void): DescriptorReader {
  const { promise: ended, resolve } = Promise.withResolvers<void>();
  const close = () => {
    onClose();
    resolve();
  };
  const socket = {
    open: (opened: Bun.Socket) => opened.unref(),
    data: (_: unknown, chunk: Uint8Array) => onData(chunk),
    close,
  };
  // A stream of `Bun.file` cannot be unref'd.
  const connected = Bun.connect({ fd, socket } as unknown as Bun.TCPSocketConnectOptions).catch(close);
  return { ended, cancel: () => void connected.then(opened => opened?.terminate()) };
}
