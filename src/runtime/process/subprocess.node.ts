import { setTimeout } from "node:timers";
import { addon } from "../core/addon.node.ts";
import type { DescriptorReader, SpawnOptions, Subprocess } from "./subprocess.ts";

/** How long to wait for the IPC channel to close after the child exits. It stays open if native code has forked. */
const CHANNEL_END_TIMEOUT_MS = 1000;

const ignore = (): void => undefined;

export const closeFile = (descriptor: number): void => addon.closeFile(descriptor);

const closing = (descriptor: number): Disposable => ({ [Symbol.dispose]: () => closeFile(descriptor) });

export function spawnWithIpc([file, ...args]: string[], options: SpawnOptions): Subprocess {
  const { stdout, stderr, descriptors, ipc, onExit, ...rest } = options;
  using _stderr = closing(stderr);
  using _stdout = stdout === undefined ? undefined : closing(stdout);
  const stdio = ["ignore", stdout ?? "inherit", stderr, ...descriptors, "ipc"] as const;
  const child = process
    .getBuiltinModule("node:child_process")
    .spawn(file!, args, { ...rest, detached: true, stdio: [...stdio] });
  // Sending to a dead child emits an error event. Ignore it, because the exit is reported separately.
  child.on("error", ignore).on("message", ipc);
  // Node.js reports the cause of a failed spawn asynchronously, so this error can only list the likely ones.
  if (child.pid === undefined)
    throw new Error(`cannot start ${file}: it is gone, or a limit on processes or open files is reached`);
  const exited = new Promise<void>(resolve =>
    child.on("exit", () => {
      // The last messages may still be unread.
      if (child.connected) child.on("disconnect", resolve);
      else resolve();
      setTimeout(resolve, CHANNEL_END_TIMEOUT_MS).unref();
    }),
  ).then(() => {
    child.off("message", ipc);
    onExit(subprocess);
  });
  const [ref, unref] = (["ref", "unref"] as const).map(name => {
    const ofProcess = child[name].bind(child);
    return () => [ofProcess(), child.channel?.[name]()];
  });
  const subprocess = Object.assign(child, { exited, ref, unref }) as unknown as Subprocess;
  return subprocess;
}

export function parentChannel(): ((message: object) => unknown) | undefined {
  const send = process.send?.bind(process);
  // Without a callback, a failure would be an uncaught error.
  return send && (message => send(message, ignore));
}

export function readToEnd(fd: number, onData: (chunk: Uint8Array) => void, onClose: () => void): DescriptorReader {
  const { Socket } = process.getBuiltinModule("node:net");
  const socket = new Socket({ fd, writable: false, allowHalfOpen: true });
  const ended = new Promise<void>(resolve => socket.on("close", () => resolve()));
  const cancel = () => {
    onClose();
    socket.destroy();
  };
  socket.on("data", onData).on("end", cancel).on("error", cancel).unref();
  return { ended, cancel };
}
