/** The child's side of the IPC channel to the demo's main process. */
import { rmSync } from "node:fs";

/** The demo's directory in shared memory: the first argument of every child. */
export const directory = process.argv[2]!;

process.on("message", message => {
  if (message === "release") process.exit();
});
// The channel closes unexpectedly only if the main process was killed. Remove the demo's directory on its behalf.
process.on("disconnect", () => {
  rmSync(directory, { recursive: true, force: true });
  process.exit();
});

export function send(message: unknown): void {
  process.send?.(message);
}

/** The next message from the main process. */
export function receive<T>(): Promise<T> {
  return new Promise(resolve => process.once("message", message => resolve(message as T)));
}
