import { createConnection } from "node:net";
import { startTimeout } from "../../base/clock.ts";
import { NodeUnavailableError, VersionError } from "../../base/errors.ts";
import { connect } from "../../rpc/connect.ts";
import type { Connection } from "../../rpc/connection.ts";
import { readJsonLines } from "../../rpc/json-lines.ts";
import { LinkError } from "../../rpc/link-error.ts";
import { PROTOCOL_HEADER, TASK_PROTOCOL, type ToClient, type Welcome } from "../protocol/messages.ts";
import { SERVER_CONNECT_TIMEOUT_MS } from "../timeouts.ts";

export interface ServerLink {
  readonly connection: Connection;
  readonly welcome: Welcome;
}

/**
 * Connects to the task host of `store` through a server's Unix socket.
 *
 * @throws (rejects) NodeUnavailableError, also if the server runs no tasks for the store; VersionError if it uses
 * another protocol version
 */
export async function openServerLink(
  path: string,
  store: string,
  onMessage: (message: ToClient) => void,
): Promise<ServerLink> {
  const timeout = new AbortController();
  const timer = startTimeout(() => timeout.abort(), SERVER_CONNECT_TIMEOUT_MS);
  try {
    const route = `/v1/stores/${encodeURIComponent(store)}/tasks`;
    const headers = () => ({ host: "localhost", [PROTOCOL_HEADER]: String(TASK_PROTOCOL) });
    const connection = await connect({ path: route, dial: () => createConnection(path), headers }, timeout.signal);
    return await new Promise((resolve, reject) => {
      // The server's first message is the welcome.
      let receive = (welcome: unknown) => {
        receive = message => onMessage(message as ToClient);
        resolve({ connection, welcome: welcome as Welcome });
      };
      connection.read(readJsonLines(message => receive(message)));
      void connection.closed.then(reject);
    });
  } catch (error) {
    let what = timeout.signal.aborted ? `the server on ${path} does not respond` : `no server answers on ${path}`;
    if (error instanceof LinkError) {
      what = `the server on ${path} refused the connection: ${error.message}`;
      if (error.code === "ERR_PLASMID_VERSION")
        throw new VersionError(what, { store }, "Use the same release of plasmid-store in the client and the server.");
    }
    throw new NodeUnavailableError(what, { store }, "start one: plasmid serve NAME --workers N --modules DIR");
  } finally {
    timer.cancel();
  }
}
