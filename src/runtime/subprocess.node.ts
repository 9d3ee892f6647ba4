import type { DescriptorReader, SpawnOptions, Subprocess } from "./subprocess.ts";

const ignore = (): void => undefined;

export function spawnWithIpc([file, ...args]: string[], options: SpawnOptions): Subprocess {
  const { descriptors, ipc, onExit, ...rest } = options;
  const child = process
    .getBuiltinModule("node:child_process")
    .spawn(file!, args, { ...rest, detached: true, stdio: ["ignore", "inherit", ...descriptors, "ipc"] });
  // A message to a process that has died is an error event. The exit is reported anyway.
  child.on("error", ignore).on("message", ipc);
  if (child.pid === undefined) {
    const code = process.getBuiltinModule("node:util").getSystemErrorName(child.exitCode ?? -1);
    throw Object.assign(new Error(`${code}: cannot start ${file}`), { code });
  }
  const { promise: exited, resolve } = Promise.withResolvers<void>();
  const subprocess = Object.assign(child, { exited }) as unknown as Subprocess;
  child.on("exit", () => {
    resolve();
    onExit(subprocess);
  });
  return subprocess;
}

export function readToEnd(fd: number, onData: (part: Uint8Array) => void, onClose: () => void): DescriptorReader {
  const { Socket } = process.getBuiltinModule("node:net");
  const socket = new Socket({ fd, writable: false, allowHalfOpen: true });
  const ended = new Promise<void>(resolve => socket.on("close", () => resolve()));
  const cancel = () => {
    onClose();
    socket.destroy();
  };
  socket.on("data", onData).on("end", cancel).on("error", cancel);
  return { ended, cancel };
}
