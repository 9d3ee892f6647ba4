import { connect, type Socket } from "node:net";
import { NodeUnavailableError, VersionError } from "../../errors.ts";
import { startTimeout } from "../../store/real-time.ts";
import { type FromClient, PROTOCOL_HEADER, TASK_PROTOCOL, type ToClient, type Welcome } from "../messages.ts";
import { JsonLines, jsonLineOf } from "./json-lines.ts";

/** The body of the request does not end, so its length is only a bound. */
const ENDLESS = 2 ** 50;
const OPEN_MS = 5000;
const MOST_HEAD_BYTES = 16_384;
const MOST_MESSAGE_LENGTH = 1 << 26;

/** A connection to the tasks of a server. */
export class ServerLink {
  readonly #socket: Socket;
  readonly welcome: Welcome;

  private constructor(socket: Socket, welcome: Welcome) {
    this.#socket = socket;
    this.welcome = welcome;
  }

  /**
   * Connects to a server's Unix socket.
   *
   * @throws (rejects) NodeUnavailableError, also if the server runs no tasks for the store; VersionError if it uses another protocol
   */
  static async open(path: string, store: string, onMessage: (message: ToClient) => void, onClose: () => void) {
    const socket = connect(path);
    const { promise, resolve, reject } = Promise.withResolvers<ServerLink>();
    const fail = (what: string) => {
      reject(new NodeUnavailableError(what, { store }, "start one: plasmid serve NAME --workers N --modules DIR"));
      socket.destroy();
    };
    const refuse = (response: string) => {
      const what = `the server on ${path} refuses: ${refusalIn(response)}`;
      if (!response.includes('"code":"ERR_PLASMID_VERSION"')) return fail(what);
      reject(new VersionError(what, { store }, "Use the same release of plasmid-store in the program and the server."));
      socket.destroy();
    };
    const timer = startTimeout(() => fail(`the server on ${path} does not answer`), OPEN_MS);
    const lines = new JsonLines<Welcome | ToClient>(MOST_MESSAGE_LENGTH);
    let head: string | undefined = "";
    let link: ServerLink | undefined;
    const receive = (part: Uint8Array) => {
      for (const message of lines.read(part)) {
        if (!("workers" in message)) {
          onMessage(message);
          continue;
        }
        link = new ServerLink(socket, message);
        resolve(link);
      }
    };
    socket.once("connect", () => {
      const target = `/v1/stores/${encodeURIComponent(store)}/tasks`;
      const headers = `host: localhost\r\n${PROTOCOL_HEADER}: ${TASK_PROTOCOL}\r\ncontent-length: ${ENDLESS}`;
      socket.write(`POST ${target} HTTP/1.1\r\n${headers}\r\n\r\n`);
    });
    socket.on("data", (part: Buffer) => {
      if (head === undefined) return receive(part);
      head += part.toString("latin1");
      const end = head.indexOf("\r\n\r\n");
      if (end < 0 && head.length < MOST_HEAD_BYTES) return;
      if (!head.startsWith("HTTP/1.1 200 ")) return refuse(head);
      const rest = Buffer.from(head.slice(end + 4), "latin1");
      head = undefined;
      if (rest.length > 0) receive(rest);
    });
    // "close" follows.
    socket.on("error", () => undefined);
    socket.on("close", () => {
      timer.cancel();
      if (link === undefined) fail(`no server answers on ${path}`);
      else onClose();
    });
    try {
      return await promise;
    } finally {
      timer.cancel();
    }
  }

  send(message: FromClient): void {
    this.#socket.write(jsonLineOf(message));
  }

  close(): void {
    this.#socket.destroy();
  }
}

/** The server's own words, or its status. */
function refusalIn(response: string): string {
  const message = /"message":("(?:[^"\\]|\\.)*")/.exec(response)?.[1];
  return message === undefined ? response.slice(0, response.indexOf("\r\n")) : JSON.parse(message);
}
