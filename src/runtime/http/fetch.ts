import { httpRequest, type SocketRequest, type SocketResponse } from "./http-request.ts";

/** Sends an HTTP request to a Unix socket. */
export function fetchFromSocket(path: string, init: SocketRequest): Promise<SocketResponse> {
  // `fetch` always keeps the process alive.
  return init.isBackground ? httpRequest(path, init) : fetch(`http://localhost${path}`, init);
}
