import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { Connection, UPGRADE_PROTOCOL } from "./connection.ts";
import { LinkError } from "./link-error.ts";

const MAX_ERROR_LENGTH = 16_384;

export interface Endpoint {
  readonly path: string;
  /** Opens a socket to the server. */
  dial(): Socket;
  /** The request headers, including `host`. */
  readonly headers: Record<string, string>;
}

/**
 * Opens a connection. Aborting `signal` cancels the handshake, or closes the connection later.
 *
 * @throws (rejects) LinkError with the server's error code if it refuses; the socket's error if it is unreachable
 */
export async function connect(endpoint: Endpoint, signal: AbortSignal): Promise<Connection> {
  // Imported on demand, so that workers and local pools do not pay for loading it.
  const http = await import("node:http");
  return await new Promise((resolve, reject) => {
    const headers = { ...endpoint.headers, connection: "upgrade", upgrade: UPGRADE_PROTOCOL, "content-length": "0" };
    const socket = endpoint.dial();
    const abort = () => socket.destroy(signal.reason);
    signal.addEventListener("abort", abort);
    socket.on("error", reject).on("close", () => signal.removeEventListener("abort", abort));
    const request = http.request({ method: "POST", path: endpoint.path, headers, createConnection: () => socket });
    request.on("error", reject).on("upgrade", (_, __, head) => {
      if (head.length > 0) socket.unshift(head);
      resolve(new Connection(socket, signal));
    });
    request.on("response", response => void errorOf(response).then(reject, reject).finally(abort));
    request.flushHeaders();
  });
}

/** Returns the error in a response's JSON body, or one with its status if it has none. */
async function errorOf(response: IncomingMessage): Promise<LinkError> {
  let body = "";
  try {
    for await (const chunk of response.setEncoding("utf8")) {
      body += chunk;
      if (body.length > MAX_ERROR_LENGTH) break;
    }
    const { code, message } = JSON.parse(body).error;
    return new LinkError(code, message);
  } catch {
    return new LinkError("ERR_PLASMID_LINK", `HTTP ${response.statusCode} ${response.statusMessage}`);
  }
}
