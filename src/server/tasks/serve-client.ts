import type { IncomingMessage, ServerResponse } from "node:http";
import { ENDLESS } from "../../cluster/link/protocol.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import { checkRequest } from "../../tasks/link/check-request.ts";
import { JsonLines, jsonLineOf } from "../../tasks/link/json-lines.ts";
import { PROTOCOL_HEADER, TASK_PROTOCOL, UNDECLARED_PROTOCOL } from "../../tasks/messages.ts";
import { HttpError } from "../http/http-error.ts";

/** Characters of one message. Parameters are in the store, so a message of many calls is short. */
const MOST_MESSAGE_LENGTH = 1 << 26;

/** A program that reads nothing gets no further lines of its tasks, because they would fill this process's memory. */
const MOST_UNREAD_BYTES = 1 << 20;

/**
 * Serves the requests of a program, which are the lines of an endless body. Resolves when the connection has closed.
 *
 * @throws (rejects) HttpError if the program uses another version of the protocol
 */
export async function serveClient(
  host: TaskHost,
  request: IncomingMessage,
  response: ServerResponse,
  ending: AbortSignal,
): Promise<void> {
  const protocol = request.headers[PROTOCOL_HEADER] ?? UNDECLARED_PROTOCOL;
  if (Number(protocol) !== TASK_PROTOCOL) {
    const what = `the client uses task protocol ${protocol}, but the server uses task protocol ${TASK_PROTOCOL}`;
    throw new HttpError(400, "ERR_PLASMID_VERSION", what);
  }
  const send = (message: object) => {
    if ("printed" in message && response.writableLength > MOST_UNREAD_BYTES) return;
    if (!response.destroyed) response.write(jsonLineOf(message));
  };
  const owner = host.connect({ send });
  const end = () => response.destroy();
  const lines = new JsonLines<unknown>(MOST_MESSAGE_LENGTH);
  request.on("data", (part: Uint8Array) => {
    try {
      for (const message of lines.read(part)) host.receive(checkRequest(message), { send }, owner);
    } catch {
      // The next lines of a broken program mean nothing.
      end();
    }
  });
  request.on("error", end);
  ending.addEventListener("abort", end, { once: true });
  response.writeHead(200, { "content-type": "application/x-ndjson", "content-length": ENDLESS });
  send(host.welcome);
  await new Promise<void>(resolve => response.once("close", () => resolve()));
  ending.removeEventListener("abort", end);
  host.disconnect(owner);
}
