import type { IncomingMessage, ServerResponse } from "node:http";
import { accept } from "../../rpc/accept.ts";
import { jsonLineOf, readJsonLines } from "../../rpc/json-lines.ts";
import type { TaskHost } from "../../tasks/host/task-host.ts";
import { isClientRequest, PROTOCOL_HEADER, TASK_PROTOCOL, UNDECLARED_PROTOCOL } from "../../tasks/protocol/messages.ts";
import { HttpError } from "../http/http-error.ts";

/** Console output for a client is dropped beyond this backlog, which would otherwise fill the server's memory. */
const MAX_BUFFERED_BYTES = 1 << 20;

/**
 * Serves the task requests of one client. Resolves when the connection has closed.
 *
 * @throws (rejects) HttpError if the client uses another protocol version
 */
export async function serveClient(
  host: TaskHost,
  request: IncomingMessage,
  response: ServerResponse,
  stopping: AbortSignal,
): Promise<void> {
  const protocol = request.headers[PROTOCOL_HEADER] ?? UNDECLARED_PROTOCOL;
  if (Number(protocol) !== TASK_PROTOCOL) {
    const what = `the client uses task protocol ${protocol}, but the server uses task protocol ${TASK_PROTOCOL}`;
    throw new HttpError(400, "ERR_PLASMID_VERSION", what);
  }
  const connection = accept(response, "application/x-ndjson", stopping);
  const send = (message: object) => {
    if (!("printed" in message && connection.bufferedBytes > MAX_BUFFERED_BYTES)) connection.write(jsonLineOf(message));
  };
  const owner = host.connect({ send });
  send(host.welcome);
  const receive = (message: unknown) => {
    if (!isClientRequest(message)) throw new TypeError("invalid task request");
    host.receive(message, { send }, owner);
  };
  connection.read(readJsonLines(receive));
  await connection.closed;
  host.disconnect(owner);
}
