import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { LinkClient, type LinkOptions } from "../../../src/cluster/link/link-client.ts";
import { LinkServer } from "../../../src/cluster/link/link-server.ts";
import { HELLO_PATH, type LinkIdentity, TUNNEL_PATH } from "../../../src/cluster/link/protocol.ts";
import { type ServedTunnel, serveTunnel } from "../../../src/cluster/link/tunnel-server.ts";
import { routeUpgrades } from "../../../src/rpc/accept.ts";
import { decodeMessage, MAX_MESSAGE_BYTES } from "../../../src/rpc/encoding.ts";
import { readBody } from "../../../src/server/http/body.ts";
import { httpErrorOf } from "../../../src/server/http/http-error.ts";
import { type Route, Router } from "../../../src/server/http/router.ts";
import { sendError } from "../../../src/server/http/send.ts";
import { StallWatch } from "../../../src/server/http/stall-watch.ts";

export const SECRET = "a secret of one cluster";
export const [HOME, GUEST] = ["00000000000000aa", "00000000000000bb"];

interface Context {
  readonly stalls: StallWatch;
}

interface NodeOptions {
  readonly tls?: { key: string; cert: string };
  /** The `serveTunnel` of a release. The node then has no support for Upgrade. */
  readonly released?: (request: IncomingMessage, response: ServerResponse, tunnel: ServedTunnel) => Promise<void>;
  /** The functions of a release that supports Upgrade, in place of this version's. */
  readonly upgrades?: { readonly serveTunnel: typeof serveTunnel; readonly routeUpgrades: typeof routeUpgrades };
}

/** The server of a node, with the routes of links and one that returns what it gets. */
export class LinkNode implements AsyncDisposable {
  readonly #server: Server;
  readonly #stalls = new StallWatch(30);
  link: LinkServer;
  /** The messages that were accepted, with their senders. */
  readonly accepted: [peer: string, message: unknown][] = [];
  /** How many of them came in tunnels. */
  inTunnels = 0;
  /** Ends the tunnels. */
  stopping = new AbortController();
  #work: (message: unknown) => unknown = message => message;

  private constructor(
    identity: LinkIdentity,
    { tls, released, upgrades = { serveTunnel, routeUpgrades } }: NodeOptions,
  ) {
    this.link = new LinkServer(identity);
    const routes: Route<Context>[] = [
      {
        method: "POST",
        path: HELLO_PATH,
        about: "Logs in a node.",
        access: null,
        answers: { 200: "a login" },
        handle: async ({ context, request, response }) => {
          const body = this.link.hello(await readBody(request, 1024, context.stalls));
          response.writeHead(200, { "content-length": body.length }).end(body);
        },
      },
      {
        method: "POST",
        path: TUNNEL_PATH,
        about: "Returns messages, too.",
        access: null,
        answers: { 200: "their answers" },
        handle: ({ request, response }) => {
          const peer = this.link.verify(request, new Uint8Array(0));
          const answer = (_: string, message: unknown) => {
            this.inTunnels++;
            this.accepted.push([peer, message]);
            return this.#work(message);
          };
          const tunnel = { key: this.link.tunnelKey(request), stopping: this.stopping.signal, answer };
          return released?.(request, response, tunnel) ?? upgrades.serveTunnel(response, tunnel);
        },
      },
      {
        method: "POST",
        path: "/echo",
        about: "Returns the message.",
        access: null,
        answers: { 200: "the message" },
        handle: async ({ context, request, response }) => {
          this.link.expect(request);
          const bytes = await readBody(request, MAX_MESSAGE_BYTES, context.stalls);
          const peer = this.link.verify(request, bytes);
          const message = decodeMessage(bytes);
          this.accepted.push([peer, message]);
          const { headers, body } = this.link.answer(request, await this.#work(message));
          response.writeHead(200, headers).end(body);
        },
      },
      {
        method: "GET",
        path: "/bytes/{name}",
        about: "Returns its name.",
        access: null,
        answers: { 200: "the name" },
        handle: ({ request, response, path }) => {
          this.accepted.push([this.link.verify(request, new Uint8Array(0)), path.name]);
          response.end(path.name);
        },
      },
    ];
    const router = new Router(routes);
    const handle = async (request: Parameters<typeof router.find>[0], response: Parameters<typeof sendError>[0]) => {
      try {
        const { route, path, query } = router.find(request);
        await route.handle({ context: { stalls: this.#stalls }, request, response, path, query });
      } catch (error) {
        sendError(response, httpErrorOf(error));
      }
    };
    this.#server = tls === undefined ? createServer(handle) : (createTlsServer(tls, handle) as unknown as Server);
    if (released === undefined) upgrades.routeUpgrades(this.#server);
  }

  static async start(identity: Partial<LinkIdentity> = {}, options: NodeOptions = {}): Promise<LinkNode> {
    const node = new LinkNode({ node: HOME, secret: SECRET, ...identity }, options);
    await new Promise<void>(resolve => node.#server.listen(0, "127.0.0.1", resolve));
    return node;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get address(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  /** Answers messages with the result of this function. */
  set work(work: (message: unknown) => unknown) {
    this.#work = work;
  }

  /** Forgets all logins, as a server that starts again does. */
  restart(identity: Partial<LinkIdentity> = {}): void {
    this.link = new LinkServer({ node: HOME, secret: SECRET, ...identity });
  }

  client(options: Partial<LinkOptions> = {}): LinkClient {
    return new LinkClient(this.address, { node: GUEST, secret: SECRET, ...options });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stalls.stop();
    this.stopping.abort();
    this.#server.closeAllConnections();
    await new Promise(resolve => this.#server.close(resolve));
  }
}
