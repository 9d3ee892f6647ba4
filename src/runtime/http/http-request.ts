import type { IncomingMessage } from "node:http";

export interface SocketRequest {
  readonly method: string;
  /** The path of the server's Unix socket. */
  readonly unix: string;
  readonly signal: AbortSignal;
  readonly headers?: Record<string, string>;
  readonly body?: string;
  /** Lets the process exit while it waits for the response. */
  readonly isBackground: boolean;
}

/** The parts of `Response` that callers use. Node.js takes 20 ms to load that class. */
export type SocketResponse = Pick<Response, "ok" | "status" | "text">;

/** Sends a request with node:http, which is loaded on demand because few programs need it. */
export async function httpRequest(path: string, init: SocketRequest): Promise<SocketResponse> {
  const { method, unix, signal, headers, body, isBackground } = init;
  const http = process.getBuiltinModule("node:http");
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const request = http.request({ method, socketPath: unix, path, signal, headers, agent: false }, resolve);
    if (isBackground) request.on("socket", socket => socket.unref());
    request.on("error", reject).end(body);
  });
  const status = response.statusCode!;
  return { ok: status < 300, status, text: async () => Buffer.concat(await response.toArray()).toString() };
}
