import { waitForChild } from "../support/child-output.ts";
import type { Commands } from "./peer.ts";

export interface Peer extends AsyncDisposable {
  /** Runs one command at a time. */
  call<K extends keyof Commands>(command: K, ...args: Parameters<Commands[K]>): ReturnType<Commands[K]>;
}

/** Starts peer.ts in an installed project. */
export async function startPeer(runtime: string[], cwd: string, env: Record<string, string>): Promise<Peer> {
  let reply = Promise.withResolvers<unknown>();
  const child = Bun.spawn([...runtime, "peer.ts"], {
    cwd,
    env: { ...process.env, NODE_NO_WARNINGS: "1", NO_PROXY: "127.0.0.1", no_proxy: "127.0.0.1", ...env },
    stdio: ["ignore", "inherit", "inherit"],
    serialization: "json",
    ipc: ({ value, error }) => (error === undefined ? reply.resolve(value) : reply.reject(new Error(error))),
    onExit: (_, code, signal) => reply.reject(new Error(`${runtime[0]} exited with ${code ?? signal}`)),
  });
  const waitFor = (work: Promise<unknown>) => waitForChild(child, work, () => "see above");
  await waitFor(reply.promise);
  return {
    call(command, ...args) {
      reply = Promise.withResolvers();
      child.send([command, ...args]);
      return waitFor(reply.promise) as never;
    },
    async [Symbol.asyncDispose]() {
      child.disconnect();
      await waitFor(child.exited);
    },
  };
}
