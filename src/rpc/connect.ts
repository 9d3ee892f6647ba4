import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { Connection, LEGACY_HEADERS, UPGRADE_PROTOCOL } from "./connection.ts";
import { LinkError } from "./link-error.ts";

const MAX_ERROR_LENGTH = 16_384;

export interface Endpoint {
  readonly path: string;
  /** Opens a socket to the server. */
  dial(): Socket;
  /** Returns the request headers, including `host`. Called once per attempt, because a signature is single-use. */
  headers(): Record<string, string>;
}

/**
 * Opens a connection. Aborting `signal` cancels the handshake, or closes the connection later.
 *
 * @throws (rejects) LinkError with the server's error code if it refuses; the socket's error if it is unreachable
 */
export async function connect(endpoint: Endpoint, signal: AbortSignal): Promise<Connection> {
  // Imported on demand, so that workers and local pools do not pay for loading it.
  const http = await import("node:http");
  const attempt = (handshake: Record<string, string>) =>
    new Promise<Connection | undefined>((resolve, reject) => {
      const headers = { ...endpoint.headers(), ...handshake };
      const socket = endpoint.dial();
      const abort = () => socket.destroy(signal.reason);
      signal.addEventListener("abort", abort);
      socket.on("error", reject).on("close", () => signal.removeEventListener("abort", abort));
      const request = http.request({ method: "POST", path: endpoint.path, headers, createConnection: () => socket });
      request.on("error", reject).on("upgrade", (_, __, head) => {
        if (head.length > 0) socket.unshift(head);
        resolve(new Connection(socket, socket, signal));
      });
      request.on("response", response => {
        if (response.statusCode !== 200) return void errorOf(response).then(reject, reject).finally(abort);
        // Write to the socket, because `request` defers writes to the next tick and the caller may block before then.
        if (handshake === LEGACY_HEADERS) return resolve(new Connection(response, socket, signal));
        // An older server ignored the Upgrade header and handled an empty request. Retry with the legacy handshake.
        response.on("error", () => undefined);
        socket.destroy();
        resolve(undefined);
      });
      request.flushHeaders();
    });
  const upgrade = { connection: "upgrade", upgrade: UPGRADE_PROTOCOL, "content-length": "0" };
  return (await attempt(upgrade)) ?? (await attempt(LEGACY_HEADERS))!;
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
